// A worker at real servers with TLS, under a rate limit, two quotas and a killed leader.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { connect } from "otterkeeper";
import { WebSocket } from "ws";
import { times } from "./simulated.mjs";

const JOBS = 60;
export const QUEUE = "/queues/jobs";

/** `startWorker(client, save)` returns the promise of `work`. */
export async function underPressure({ addresses, dev }, startWorker) {
  const ca = readFileSync(new URL("tls/authority.pem", import.meta.url));
  const options = {
    servers: addresses.http.map((server) => `wss://${server}`),
    sessionTimeout: 30_000,
    webSocket: (url) => new WebSocket(url, { ca }),
  };
  const client = await connect(options);
  const producer = await connect({ servers: addresses.http, sessionTimeout: 30_000, ca });
  const [names, saved] = [[], []];
  let [wasFull, hasKilled] = [false, false];
  const signal = client.clock.timeout(120_000);
  const until = async (isMet) => {
    while (!(await isMet())) await client.clock.sleep(50, { signal });
  };
  const isRefused = (call, code) =>
    call.then(
      () => false,
      (error) => (assert.equal(error.code, code, error), true),
    );

  // However slow the machine is, the queue fills up, and the leader dies while jobs are running.
  const mayEnd = () => wasFull && (hasKilled || saved.length < JOBS / 2);
  const save = (text) => until(mayEnd).then(() => saved.push(Number(text)));
  const produce = () =>
    until(async () => {
      const put = producer.enqueue(QUEUE, `${names.length}`).then((name) => names.push(name));
      if (await isRefused(put, "QUOTA_EXCEEDED")) wasFull = true;
      return names.length === JOBS;
    });
  // Plain calls use up the allowance that the worker shares with them.
  const flood = () => Promise.all(times(100, () => isRefused(client.exists("/"), "THROTTLED_OP")));
  const whileFlooding = async (call) => {
    let hasEnded = false;
    const flooding = async () => {
      while (!hasEnded) await flood();
    };
    const limit = client.clock.sleep(500).then(() => (hasEnded = true));
    await Promise.all([flooding(), call(), limit]);
  };
  const disturb = async () => {
    for (const done of [JOBS / 6, JOBS / 3, JOBS / 2]) {
      await until(() => saved.length >= done);
      await until(async () => (await flood()).includes(true));
      // A new client of the same identity shares that allowance too.
      await whileFlooding(() => connect(options).then((other) => other.close()));
      if (done === JOBS / 3) await dev("kill", "leader").then(() => (hasKilled = true));
    }
    await until(() => saved.length >= JOBS);
    assert.equal(await client.shutdown({ signal }), true);
  };
  try {
    await Promise.all([startWorker(client, save), produce(), disturb()]);
    assert.deepEqual(saved.sort((a, b) => a - b), times(JOBS, Number));
    const list = (path) => producer.children(path, { linearizable: true }).catch(() => undefined);
    await until(async () => (await list(`${QUEUE}/entries`))?.length === 0);
    await until(async () => (await list(QUEUE))?.join() === "entries,taken");
  } finally {
    await Promise.all([client.close(), producer.close()]);
  }
}
