// Runs an application's own code against a simulated cluster, in virtual time.

import { integer, known } from "./messages.js";
import { Cluster } from "./testing/cluster.js";
import { injectFaults } from "./testing/faults.js";
import { World } from "./testing/world.js";
import { load as loadEngine } from "./wasm/engine.js";
import { Simulator, load } from "./wasm/simulator.js";

export type { Cluster };

export interface SimulateOptions {
  /** 1 by default. The same seed gives the same run. */
  seed?: number;
  /** 3 by default, and at most 9. */
  nodes?: number;
  /** Keeps killing and partitioning nodes, and freezing and disconnecting clients. */
  faults?: boolean;
  /** Each fault comes after one to four times this much calm: 1,000 ms by default. */
  faultInterval?: number;
  /** The virtual time after which the run fails: one hour by default. */
  timeLimit?: number;
}

type Test<T> = (cluster: Cluster) => T | Promise<T>;

/** Runs `test` with a new cluster. Whenever the test waits, time jumps to the next event. */
export async function simulate<T>(test: Test<T>, options: SimulateOptions = {}): Promise<T> {
  const {
    seed = 1,
    nodes = 3,
    faults,
    faultInterval = 1000,
    timeLimit = 3_600_000,
  } = known(options, "seed nodes faults faultInterval timeLimit");
  integer("seed", seed, 0, Number.MAX_SAFE_INTEGER);
  integer("nodes", nodes, 1, 9);
  integer("faultInterval", faultInterval, 1);
  integer("timeLimit", timeLimit, 1);
  await Promise.all([load(), loadEngine()]);
  const world = new World(new Simulator(nodes, BigInt(seed)));
  const cluster = new Cluster(world, nodes);
  if (faults) void injectFaults(cluster, world, faultInterval);
  try {
    const result = await world.run(async () => test(cluster), timeLimit);
    if (faults && world.log.every((line) => line.endsWith("heal")))
      console.warn(`seed ${seed} ended before its first fault: run longer, or lower faultInterval`);
    return result;
  } catch (error) {
    // Test runners print an error's properties.
    throw Object.isExtensible(error)
      ? Object.assign(error as object, { seed, faults: world.log })
      : error;
  }
}
