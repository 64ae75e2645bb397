// Two processes run the manual's sample, in which only the master works on a queue.

import assert from "node:assert/strict";
import { connect } from "otterkeeper";
import { latest, times } from "./simulated.mjs";

const BATCH = 20;

/** `start(program)` runs a module in a process of its own. */
export async function failOver({ addresses, dev }, sample, start) {
  const program = `
    import { connect } from "otterkeeper";
    const client = await connect({ servers: "${addresses.http}", sessionTimeout: 15_000 });
    const save = async (text, { signal }) => {
      await client.clock.sleep(50, { signal });
      console.log(text);
    };
    ${sample}`;
  const client = await connect({ servers: addresses.http, sessionTimeout: 40_000 });
  const signal = client.clock.timeout(150_000);
  const until = async (isMet) => {
    while (!(await isMet())) await client.clock.sleep(20, { signal });
  };
  const children = (path) => client.children(path, latest).catch(() => undefined);
  const contend = (count) => until(async () => (await children("/elections/mail"))?.length === count);
  const candidates = [];
  const saved = (name) =>
    candidates.map(({ jobs }) => [...new Set(jobs)].filter((job) => job.startsWith(name)).length);
  /** Causes a fault amid a batch of jobs, and returns how many of them each candidate has done. */
  const batch = async (name, fault = () => {}) => {
    await Promise.all(times(BATCH, (job) => client.enqueue("/queues/mail", `${name} ${job}`)));
    await until(() => saved(name).some((count) => count > 0));
    await fault();
    const all = () => new Set(candidates.flatMap(({ jobs }) => jobs.filter((job) => job.startsWith(name))));
    await until(() => all().size === BATCH);
    await until(async () => (await children("/queues/mail/entries"))?.length === 0);
    return saved(name);
  };
  try {
    for (const count of [1, 2]) {
      const candidate = { ...start(program), jobs: [] };
      candidates.push(candidate);
      void (async () => {
        for await (const line of candidate.lines) candidate.jobs.push(line);
      })();
      await contend(count);
    }
    const first = candidates[0].child;
    assert.deepEqual(await batch("killed", () => dev("kill", "leader")), [BATCH, 0]);
    await batch("frozen", () => first.kill("SIGSTOP"));
    // The deposed master wakes up to a full queue, takes nothing, and is a candidate again.
    await contend(1);
    assert.deepEqual(await batch("thawed", () => first.kill("SIGCONT")), [0, BATCH]);
    await contend(2);
    const bySequence = (a, b) => a.slice(-10) - b.slice(-10);
    await client.delete(`/elections/mail/${(await children("/elections/mail")).sort(bySequence)[0]}`);
    await contend(2);
    assert.deepEqual(await batch("deposed"), [BATCH, 0]);
  } finally {
    for (const { child } of candidates) child.kill("SIGKILL");
    await client.close();
  }
}
