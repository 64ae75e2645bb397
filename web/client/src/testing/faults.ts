// Seeded random faults. Each could happen in production, so sessions expire only by their timeout.

import type { Cluster } from "./cluster.js";
import type { World } from "./world.js";

/** Longer than a session of 30 s survives. */
const LONGEST = 60_000;

/** `calm` is the least time for the test to connect, and for the cluster to recover. */
export async function injectFaults(cluster: Cluster, world: World, calm: number): Promise<never> {
  const pick = <T>(items: readonly T[]): T => items[Math.floor(cluster.random() * items.length)]!;
  const harmClient = (fault: string, part: "cpu" | "network") => (): void => {
    if (world.processes.length === 0) return;
    const process = pick(world.processes);
    process[part].shut();
    world.note(`${fault} ${process.name}`);
  };
  const faults = [
    () => cluster.killLeader(),
    () => cluster.kill(pick(cluster.nodes)),
    async () => cluster.partition([await cluster.leader()]),
    () => cluster.partition(...cluster.nodes.map((node) => [node])),
    harmClient("freeze", "cpu"),
    harmClient("freeze", "cpu"),
    harmClient("disconnect", "network"),
  ];
  for (;;) {
    await cluster.advance(calm * (1 + 3 * cluster.random()));
    await pick(faults)();
    // Most faults are short.
    await cluster.advance(LONGEST * cluster.random() ** 3);
    cluster.heal();
  }
}
