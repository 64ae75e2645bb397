// The API and the test kit, on the simulator.

import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { test } from "node:test";
import { LostError, OutcomeUnknownError, connect } from "otterkeeper";
import { simulate } from "otterkeeper/testing";
import { latest, next, simulated, times } from "./simulated.mjs";

const forever =
  (client) =>
  ({ signal }) =>
    client.clock.sleep(Infinity, { signal });
const own = (permissions) => [{ scheme: "auth", id: "", permissions }];

simulated("a condition notices a recreated znode", async (client) => {
  const create = async () => (await client.transaction([{ op: "create", path: "/a" }]))[0].stat;
  const check = (condition) => client.transaction([{ op: "check", path: "/a", ...condition }]);
  const old = await create();
  await client.delete("/a");
  const { czxid, mzxid } = await create();
  for (const condition of [{ czxid: old.czxid }, { mzxid: old.mzxid }])
    await assert.rejects(check(condition), { code: "BAD_VERSION", path: "/a", index: 0 });
  await check({ mzxid });
  await client.set("/a", "");
  await check({ czxid });
  await assert.rejects(check({ mzxid }), { code: "BAD_VERSION" });
  for (const wrong of [{ czxid: undefined }, { mzxid: 4 }, { czxid, version: 1 }, { czxid, op: "delete" }])
    await assert.rejects(check(wrong), TypeError);
});

simulated("znodes and transactions", async (client) => {
  await client.create("/a", "\ufeff수달");
  const { text, stat } = await client.get("/a");
  assert.deepEqual([text, typeof stat.czxid, stat.dataLength], ["\ufeff수달", "bigint", 9]);
  await client.set("/a", new Uint8Array([1, 0, 255]).subarray(1), { version: 0 });
  assert.deepEqual([...(await client.get("/a")).data], [0, 255]);
  const create = { op: "create", path: "/a/", mode: "ephemeral", sequential: true };
  const check = (version) => ({ op: "check", path: "/a", version });
  await assert.rejects(client.transaction([create, check(0)]), {
    code: "BAD_VERSION",
    path: "/a",
    index: 1,
  });
  const [made] = await client.transaction([create, check(1)]);
  assert.deepEqual([made.path, made.stat.ephemeralOwner], ["/a/0000000000", client.sessionId]);
  await client.delete(made.path);
  assert.equal(await client.exists(made.path), undefined);
  await client.create("/ttl", "", { mode: { ttl: 5000 } });
  const stats = await Promise.all(Array.from({ length: 3000 }, () => client.set("/a", "")));
  assert.ok(stats.every(({ version }, index) => version === index + 2));
});

simulated("bad input is refused, and the client goes on", async (client) => {
  await assert.rejects(client.get("a"), { code: "BAD_ARGUMENTS" });
  await assert.rejects(client.lock("/a/", assert.fail), { code: "BAD_ARGUMENTS" });
  await assert.rejects(client.create("/a", 7), TypeError);
  await assert.rejects(client.create("/a", "", { ephemeral: true }), /unknown option/);
  await assert.rejects(client.delete("/a", 3), TypeError);
  await assert.rejects(client.delete("/a", { version: 0.5 }), RangeError);
  await assert.rejects(client.get("/".padEnd(5e6, "a")), RangeError);
  await assert.rejects(client.updateConfig("/c", new Map()), TypeError);
  await assert.rejects(client.lock("/l", assert.fail, { shared: "false" }), TypeError);
  await assert.rejects(client.clock.sleep(NaN), RangeError);
  const tooLarge = { code: "MARSHALLING_ERROR", message: /`requestBytes` option allows 2097152/ };
  await assert.rejects(client.enqueue("/q", new Uint8Array(5e6)), tooLarge);
  await assert.rejects(client.create("/large", new Uint8Array(5e6)), tooLarge);
  await assert.rejects(client.create("/a", "", { signal: AbortSignal.abort() }), {
    name: "AbortError",
  });
  assert.deepEqual(await client.children("/"), ["zookeeper"]);
  await client.close();
  await assert.rejects(client.get("/"), { code: "CLOSED" });
});

simulated("a lock is released on every path", async (a, b, cluster) => {
  await assert.rejects(
    a.lock("/l", () => assert.fail("thrown")),
    /thrown/,
  );
  const hold = await a.lock("/l", async (hold) => {
    for (const delay of [0, 3, 10, 500]) {
      const cancel = new AbortController();
      cluster.advance(delay).then(() => cancel.abort());
      await assert.rejects(a.lock("/l", assert.fail, { signal: cancel.signal }), {
        name: "AbortError",
      });
    }
    return hold;
  });
  assert.ok(hold.signal.aborted && !hold.isHeld());
  const closed = assert.rejects(a.lock("/l", forever(a)), { code: "CLOSED" });
  await cluster.advance(1000);
  assert.equal((await b.children("/l")).length, 1);
  await Promise.all([a.close(), closed]);
  assert.deepEqual(await b.children("/l", latest), []);
});

simulated("closing does not release a lock under its callback", async (other, _, cluster) => {
  for (const cleanup of [1000, 5000]) {
    const client = await cluster.connect();
    let isWorking = true;
    const work = client.lock("/l", async ({ signal }) => {
      await forever(client)({ signal }).catch(() => client.clock.sleep(cleanup));
      isWorking = false;
    });
    await cluster.advance(500);
    await Promise.all([
      client.close(),
      assert.rejects(work),
      other.lock("/l", () => assert.ok(!isWorking)),
    ]);
  }
});

simulated("a holder learns of a deletion, an expiry and its own pause", async (a, b, cluster) => {
  const remove = async () => b.delete(`/l/${await b.children("/l", latest)}`);
  for (const harm of [remove, () => cluster.expire(a)]) {
    await assert.rejects(
      a.lock("/l", ({ signal }) => harm().then(() => a.clock.sleep(500, { signal }))),
      LostError,
    );
  }
  const paused = a.lock("/l", async ({ isHeld, signal }) => {
    cluster.freeze(a);
    await b.lock("/l", () =>
      assert.deepEqual([signal.aborted, isHeld(), signal.aborted], [false, false, true]),
    );
  });
  await assert.rejects(paused, LostError);
});

simulated("recipes inherit an ACL, even one that is masked", async (ann, stranger, cluster) => {
  const auth = { user: "ann", password: "secret" };
  await ann.authenticate(auth);
  await ann.create("/team", "", { acl: own("cdrwa") });
  await ann.create("/masked", "", { acl: own("cdrw") });
  await ann.setAcl("/", [{ scheme: "world", id: "anyone", permissions: "r" }]);
  await ann.updateConfig("/team/a/config", { key: "kelp" });
  await assert.rejects(stranger.get("/team/a/config/key", latest), { code: "NO_AUTH" });
  await ann.lock("/masked/a/lock", () => {});
  await (await cluster.connect({ auth, acl: own("cdrwa") })).lock("/masked/b/lock", () => {});
  for (const path of ["/masked/a", "/masked/b"])
    assert.deepEqual((await ann.getAcl(path, latest)).acl, (await ann.getAcl("/team")).acl);
});

simulated(
  "watches are shared, and miss nothing when their session expires",
  async (a, b, cluster) => {
    const [events, other, status] = [await a.watch("/w"), await a.watch("/w"), a.status()];
    other.close();
    await a.getConfig("/w");
    await b.create("/w");
    assert.equal((await next(events)).type, "created");
    await cluster.expire(a);
    await b.delete("/w");
    assert.equal((await next(events)).type, "deleted");
    while ((await next(status)).type !== "expired");
    await a.close();
    assert.ok((await events.next()).done);
  },
);

simulated("a cache reports exactly the changes to its znodes", async (a, b, cluster) => {
  await b.ensurePath("/t/old/leaf");
  const cache = await a.cache("/t");
  assert.deepEqual([...cache.znodes.keys()], ["/t", "/t/old", "/t/old/leaf"]);
  const changes = cache.changes();
  const described = async () => Object.values(await next(changes)).slice(0, 2).join(" ");
  await cluster.expire(a);
  await b.create("/t/new", "1");
  assert.equal(await described(), "added /t/new");
  await b.set("/t/new", "2");
  assert.deepEqual([await described(), cache.znodes.get("/t/new").text], ["changed /t/new", "2"]);
  await b.deleteTree("/t/old");
  assert.deepEqual([await described(), await described()], ["removed /t/old/leaf", "removed /t/old"]);
  cache.close();
  assert.ok((await changes.next()).done);
});

simulated("a semaphore has as many holders as its limit", async (a, b, { clock }) => {
  let [holders, most] = [0, 0];
  const work = async () => {
    most = Math.max(most, ++holders);
    await clock.sleep(500);
    holders--;
  };
  await Promise.all(times(10, (index) => [a, b][index % 2].lock("/s", work, { limit: 3 })));
  assert.equal(most, 3);
  await assert.rejects(a.lock("/s", work, { limit: 0 }), RangeError);
  await assert.rejects(a.lock("/s", work, { limit: 2, shared: true }), /cannot have a limit/);
});

simulated("a call that times out before it is sent says so, and stays unsent", async (a, b, cluster) => {
  cluster.disconnect(a);
  await cluster.advance(6000);
  await assert.rejects(a.create("/late"), { code: "NOT_SENT" });
  cluster.reconnect(a);
  await a.lock("/l", () => {});
  assert.equal(await b.exists("/late", latest), undefined);
});

simulated("a watch overflows on a server that lacks its history", async (a, b, cluster) => {
  const events = await a.watch("/w", { recursive: true });
  await b.create("/w");
  await next(events);
  cluster.disconnect(a);
  for (let index = 0; index < 24; index++) await b.create(`/w/${index}`.padEnd(900_000, "x"));
  await cluster.advance(5500);
  const session = a.sessionId;
  cluster.reconnect(a);
  assert.deepEqual([await next(events), a.sessionId], [{ type: "overflow", path: "/w" }, session]);
});

simulated("queues, configuration, groups and elections", async (a, b) => {
  await a.enqueue("/q", "late");
  await a.enqueue("/q", "urgent", { priority: 1 });
  await assert.rejects(
    a.take("/q", () => assert.fail("thrown")),
    /thrown/,
  );
  for (const expected of ["urgent", "late"])
    assert.equal(await a.take("/q", ({ text }) => text), expected);
  assert.deepEqual(await a.children("/q/entries"), []);

  await b.updateConfig("/c", { limit: "1", burst: "2" });
  const configs = b.watchConfig("/c");
  assert.deepEqual(await next(configs), { version: 1, values: { limit: "1", burst: "2" } });
  await assert.rejects(a.updateConfig("/c", { limit: "3" }, { version: 0 }), {
    code: "BAD_VERSION",
  });
  await a.updateConfig("/c", { limit: "3", burst: null }, { version: 1 });
  assert.deepEqual((await next(configs)).values, { limit: "3" });

  const members = b.members("/g");
  assert.deepEqual(await next(members), []);
  await a.join("/g", "a:25", () =>
    a.elect("/e", async () => assert.equal((await next(members))[0].text, "a:25")),
  );
  assert.deepEqual(await next(members), []);
});

simulated("without a majority, requests and connecting time out", async (a, _, cluster) => {
  cluster.partition([1], [2]);
  await assert.rejects(a.create("/a"), OutcomeUnknownError);
  await assert.rejects(connect(cluster.options()), { code: "UNREACHABLE" });
  cluster.heal();
  await a.lock("/l", () => {});
});

test("a failover neither repeats an enqueue nor gives an entry two holders", async () => {
  const story = (delay) => async (cluster) => {
    const [client, holders] = [await cluster.connect(), []];
    const failover = async () => {
      await cluster.advance(delay);
      const node = await cluster.killLeader();
      await cluster.advance(3000);
      cluster.restart(node);
      await cluster.advance(3000);
    };
    await client.enqueue("/many", "first");
    await Promise.all([...times(100, (job) => client.enqueue("/many", `${job}`)), failover()]);
    assert.equal((await client.children("/many/entries")).length, 101);

    const work = (hold) => (holders.push(hold), forever(client)(hold));
    times(50, () => client.take("/one", work).catch(() => {}));
    await cluster.advance(2000);
    await client.enqueue("/one", "job");
    await failover();
    assert.equal(holders.filter((hold) => hold.isHeld()).length, 1);
  };
  for (let seed = 1; seed <= 20; seed++) await simulate(story(2 * seed), { seed });
});

/** Workers take turns on a lock and empty a queue. Returns what happened, with times. */
async function contend(cluster) {
  const [story, holders, done] = [[], new Set(), new Set()];
  const clients = [await cluster.connect(), await cluster.connect(), await cluster.connect()];
  const retry = (error) => assert.ok(error instanceof LostError, error);
  const enqueue = (client, job) =>
    client.enqueue("/q", job).catch((error) => {
      assert.ok(error instanceof OutcomeUnknownError, error);
      return enqueue(client, job);
    });
  const turn = async (client, hold) => {
    holders.add(hold);
    assert.deepEqual(
      [...holders].filter((it) => it.isHeld()),
      [hold],
    );
    story.push([hold.token, client.clock.now()]);
    await client.clock.sleep(2000 * cluster.random());
  };
  await Promise.all(
    clients.map(async (client, worker) => {
      await client.authenticate({ user: "ann", password: "secret" });
      for (let round = 0; round < 10; round++) {
        await enqueue(client, `${worker}-${round}`);
        await client.lock("/l", (hold) => turn(client, hold)).catch(retry);
        await client.take("/q", ({ text }) => done.add(text)).catch(retry);
      }
    }),
  );
  while (done.size < 30) await clients[0].take("/q", ({ text }) => done.add(text)).catch(retry);
  return [story, cluster.log];
}

test("under random faults there is one holder, no entry is lost, and a seed repeats", async () => {
  const run = (seed) => simulate(contend, { seed, faults: true });
  for (let seed = 1; seed <= 40; seed++) await run(seed);
  assert.deepEqual(await run(7), await run(7));
  assert.notDeepEqual(await run(7), await run(8));
});

test("a deadlock fails with its seed", async () => {
  await assert.rejects(
    simulate(() => new Promise(() => {}), { seed: 5, timeLimit: 60_000 }),
    { seed: 5, message: /deadlocked/ },
  );
});

simulated("reading files takes no virtual time", async ({ clock }) => {
  const before = clock.now();
  for (let read = 0; read < 20; read++) await readFile(new URL(import.meta.url));
  assert.equal(clock.now(), before);
});

test("a client can be closed after its simulation", async () => {
  await (await simulate((cluster) => cluster.connect())).close();
});

test("a run that meets no fault says so", async ({ mock }) => {
  const story = (cluster) => cluster.connect().then(() => cluster.advance(500));
  const warn = mock.method(console, "warn", () => {});
  await simulate(story, { faults: true, faultInterval: 100 });
  assert.equal(warn.mock.callCount(), 0);
  await simulate(story, { faults: true });
  assert.match(warn.mock.calls[0].arguments[0], /before its first fault/);
});
