// "What a client can rely on" in docs/clients.md, with pipelines, random faults and a close.

import assert from "node:assert/strict";
import { test } from "node:test";
import { OtterkeeperError } from "otterkeeper";
import { simulate } from "otterkeeper/testing";
import { times } from "./simulated.mjs";

const SEEDS = 8;

/** Faults may fail a call, but only with one of the package's errors. */
const attempt = (call) => call.catch((error) => assert.ok(error instanceof OtterkeeperError, error));

/** Runs `body` for each seed, with two clients that have connected before the faults begin. */
async function underFaults(body) {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const run = async (cluster) => {
      const connect = () => cluster.connect({ connectTimeout: 600_000 });
      const [a, b] = [await connect(), await connect()];
      while (!(await attempt(a.exists("/n")))) await attempt(a.create("/n", "0"));
      await body(a, b, cluster);
    };
    await simulate(run, { seed, faults: true, faultInterval: 2000 });
  }
}

test("a pipeline takes effect in order, and no read sees a later write", async () => {
  let overtaken = 0;
  await underFaults(async (a, _, cluster) => {
    let [last, written] = [0, 0];
    for (let round = 0; round < 100; round++) {
      const answered = [];
      const readAndWrite = (index) => {
        const value = ++last;
        const read = a.get("/n", { local: index % 2 === 0 }).then(({ text }) => {
          answered.push(2 * value);
          assert.ok(written <= Number(text) && Number(text) < value, `${text} before ${value}`);
        });
        const write = a.set("/n", `${value}`).then(() => {
          answered.push(2 * value + 1);
          written = value;
        });
        read.catch((error) => (overtaken += /reply was lost/.test(error.message)));
        return [read, write];
      };
      const calls = Promise.all(times(8, readAndWrite).flat().map(attempt));
      if (round % 20 === 0) {
        // The requests may have arrived, but their replies will not.
        await cluster.advance(30 * cluster.random());
        cluster.disconnect(a);
        await cluster.advance(6000);
        cluster.reconnect(a);
      }
      await calls;
      assert.deepEqual(answered, answered.toSorted((one, other) => one - other));
    }
  });
  assert.ok(overtaken > 0, "no connection broke inside a pipeline");
});

test("reads never go back, and a watch reports each change once, before a read shows it", async () => {
  let compared = 0;
  await underFaults(async (a, b, cluster) => {
    const [events, written] = [[], []];
    let [seen, hasOverflowed] = [0n, false];
    const watch = await b.watch("/n");
    const watching = (async () => {
      for await (const { type, zxid } of watch) {
        if (type === "overflow") hasOverflowed = true;
        else events.push(zxid);
      }
    })();
    for (let round = 0; round < 100; round++) {
      await cluster.advance(300 * cluster.random());
      const stats = await Promise.all(times(4, () => attempt(a.set("/n", ""))));
      written.push(...stats.filter(Boolean).map(({ mzxid }) => mzxid));
      const local = round % 2 === 0;
      const stat = await attempt(b.exists("/n", { local }));
      if (!stat) continue;
      assert.ok(stat.mzxid >= seen, "a read has gone back");
      assert.ok(local || written.every((zxid) => zxid <= stat.mzxid), "a read is stale");
      seen = stat.mzxid;
      await cluster.advance(1);
      if (hasOverflowed) continue;
      assert.ok(events.every((zxid, index) => index === 0 || events[index - 1] < zxid));
      assert.ok(written.every((zxid) => zxid > seen || events.includes(zxid)), "an event is late");
      compared++;
    }
    watch.close();
    await watching;
  });
  assert.ok(compared > 50 * SEEDS);
});

test("a lock has one holder, also while its client closes", async () => {
  let handovers = 0;
  await underFaults(async (a, b, cluster) => {
    const holds = [];
    const work = (client) => async (hold) => {
      if (!hold.isHeld()) return;
      assert.ok(holds.every((earlier) => !earlier.isHeld() && earlier.token < hold.token));
      holds.push(hold);
      if (client === a && holds.length > 40) void a.close();
      await client.clock.sleep(500);
    };
    const contend = (client) => times(30, () => attempt(client.lock("/lock", work(client))));
    await Promise.all([...contend(a), cluster.advance(1), ...contend(b), ...contend(a)]);
    handovers += holds.length;
  });
  assert.ok(handovers > 40 * SEEDS);
});
