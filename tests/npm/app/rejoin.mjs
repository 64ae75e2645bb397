// Masters and members that come back by themselves, on the simulator.

import assert from "node:assert/strict";
import { test } from "node:test";
import { simulate } from "otterkeeper/testing";
import { latest, simulated, times } from "./simulated.mjs";

const calls = {
  elect: (client, work, options) => client.elect("/p", work, { rejoin: true, ...options }),
  join: (client, work, options) => client.join("/p", "here", work, { rejoin: true, ...options }),
};

for (const [name, call] of Object.entries(calls)) {
  simulated(`${name} comes back after each loss, once its callback has ended`, async (a, b, cluster) => {
    const [stopper, log] = [new AbortController(), []];
    const work = async ({ signal }) => {
      log.push("start");
      await a.clock.sleep(Infinity, { signal }).catch(() => a.clock.sleep(3000));
      if (log.push("end") % 4 === 0) throw new Error("the request was cancelled");
    };
    const ended = assert.rejects(call(a, work, { signal: stopper.signal }), /enough/);
    const outage = (ms) => (cluster.disconnect(a), cluster.advance(ms).then(() => cluster.heal()));
    await cluster.advance(1000);
    for (const harm of [
      async () => b.delete(`/p/${await b.children("/p", latest)}`),
      () => outage(8000),
      () => outage(60_000),
      () => cluster.expire(a),
    ]) {
      await harm();
      await cluster.advance(30_000);
      assert.equal((await b.children("/p", latest)).length, 1);
    }
    stopper.abort(new Error("enough"));
    await ended;
    assert.deepEqual(log, times(5, () => ["start", "end"]).flat());
    assert.deepEqual(await b.children("/p", latest), []);
  });

  simulated(`${name} does not come back after a result, a failure or a close`, async (a) => {
    assert.equal(await call(a, () => 7), 7);
    await assert.rejects(call(a, () => assert.fail("a bug")), /a bug/);
    await assert.rejects(call(a, assert.fail, { rejoin: "yes" }), TypeError);
    await a.setAcl("/p", [{ scheme: "world", id: "anyone", permissions: "ra" }]);
    await assert.rejects(call(a, assert.fail), { code: "NO_AUTH" });
    await a.delete("/p");
    const closes = ({ signal }) => (a.close(), a.clock.sleep(Infinity, { signal }));
    await assert.rejects(call(a, closes), { code: "CLOSED" });
  });
}

test("under random faults, only the master works on the queue, and every job is done", async () => {
  const story = async (cluster) => {
    const clients = await Promise.all(times(3, () => cluster.connect()));
    await Promise.all(times(60, (job) => clients[0].enqueue("/q", `${job}`)));
    const [stopper, done] = [new AbortController(), new Set()];
    let newest = 0n;
    const serve = (client) => {
      const lead = ({ token, signal }) => {
        newest = token;
        const handler = async (job) => {
          assert.equal(token, newest);
          await client.clock.sleep(3000 * cluster.random(), job);
          if (done.add(job.text).size === 60) stopper.abort();
        };
        return client.work("/q", handler, { signal, onError: assert.ifError, onGiveBack() {} });
      };
      const elected = calls.elect(client, lead, { signal: stopper.signal });
      return assert.rejects(elected, { name: "AbortError" });
    };
    await Promise.all(clients.map(serve));
    assert.equal(done.size, 60);
  };
  for (let seed = 1; seed <= 10; seed++) await simulate(story, { seed, faults: true });
});
