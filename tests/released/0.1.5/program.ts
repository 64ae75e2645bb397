// A program written against the npm package of 0.1.5. It uses what that added, and never changes.

import type * as ok from "otterkeeper";
import { simulate } from "otterkeeper/testing";

function same<T>(found: T, expected: T): void {
  const [a, b] = [JSON.stringify(found), JSON.stringify(expected)];
  if (a !== b) throw new Error(`${a} is not ${b}`);
}

await simulate(
  async (cluster) => {
    const client = await cluster.connect();
    const worker = await cluster.connect();
    for (const meal of ["kelp", "urchin", "stone"]) await client.enqueue("/meals", meal);

    const eaten: string[] = [];
    const failures: string[] = [];
    let [running, mostRunning] = [0, 0];
    const eat = async (job: ok.Job): Promise<void> => {
      mostRunning = Math.max(mostRunning, ++running);
      await cluster.clock.sleep(1000);
      running--;
      if (job.text === "stone") throw new Error("too hard");
      eaten.push(job.text);
    };
    const options: ok.WorkOptions = {
      concurrency: 2,
      name: "otter",
      onError: (error: unknown, job: ok.Job) => failures.push(`${job.text}: ${String(error)}`),
    };
    const working: Promise<void> = worker.work("/meals", eat, options);

    same(await client.take("/meals/failed", async (job) => job.text), "stone");
    same(await worker.shutdown(), true);
    await working;
    same(eaten.sort(), ["kelp", "urchin"]);
    same(failures, ["stone: Error: too hard"]);
    same(mostRunning, 2);
    same(await client.children("/meals/entries"), []);
  },
  { seed: 15 },
);
