// Queues, locks, elections and configuration as a service uses them, on the simulator.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LostError } from "otterkeeper";
import { simulate } from "otterkeeper/testing";
import { latest, next, simulated, times } from "./simulated.mjs";

const text = (job) => job.text;
const world = (permissions) => [{ scheme: "world", id: "anyone", permissions }];
const fill = (client, count) => Promise.all(times(count, (job) => client.enqueue("/q", `${job}`)));
const entries = (client) => client.children("/q/entries", latest);

simulated("a long queue stays in order, also when urgent entries arrive", async (a, b, cluster) => {
  // The backlog grows past what the consumer keeps of it.
  const first = a.take("/q", text);
  await cluster.advance(200);
  const filled = fill(b, 2500);
  assert.equal(await first, "0");
  await a.take("/q", () => filled);
  for (let job = 2; job < 2500; job++) {
    if (job % 200 === 0) {
      await b.enqueue("/q", "urgent", { priority: 7 });
      await a.exists("/q", latest);
      assert.equal(await a.take("/q", text), "urgent");
    }
    assert.equal(await a.take("/q", text), `${job}`);
  }
});

simulated("a waiting worker gets a new or returned entry at once", async (a, b, { clock }) => {
  let second;
  const first = a.take("/q", async () => {
    second = b.take("/q", text, { waitSignal: clock.timeout(400) });
    await clock.sleep(200);
    assert.fail("thrown");
  });
  await clock.sleep(200);
  const start = clock.now();
  await b.enqueue("/q", "job");
  await assert.rejects(first, /thrown/);
  assert.equal(await second, "job");
  assert.ok(clock.now() - start < 600);
});

simulated("a job outlives its wait limit, and can finish after its signal", async (a, b) => {
  const limit = () => a.clock.timeout(1000);
  const slow = () => a.clock.sleep(1500);
  await assert.rejects(a.take("/q", slow, { waitSignal: limit() }), { name: "TimeoutError" });
  await fill(a, 3);
  await assert.rejects(a.take("/q", slow, { signal: limit() }), { name: "TimeoutError" });
  assert.equal((await entries(b)).length, 3);
  await a.take("/q", slow, { waitSignal: limit() });
  await a.take("/q", (job) => slow().then(job.finish), { signal: limit() });
  await a.take("/q", (job) => (a.close(), slow().then(job.finish)));
  assert.deepEqual(await entries(b), []);
});

simulated("a former holder cannot finish its successor's job", async (a, b, cluster) => {
  for (const harm of [(job) => b.delete(`/q/taken/${job.name}`), () => cluster.expire(a)]) {
    await fill(a, 1);
    const work = a.take("/q", async (job) => {
      await harm(job);
      await b.take("/q", () => assert.rejects(job.finish(), LostError));
    });
    await assert.rejects(work, LostError);
    assert.deepEqual(await entries(b), []);
  }
});

simulated("a late finish spares a new job of the same name", async (a, b, cluster) => {
  await b.enqueue("/q", "old");
  const late = a.take("/q", async (job) => {
    cluster.disconnect(a);
    await job.finish();
  });
  const isLost = assert.rejects(late, LostError);
  await cluster.advance(500);
  await b.deleteTree("/q");
  await b.enqueue("/q", "new");
  await b.take("/q", async () => {
    cluster.reconnect(a);
    await isLost;
    assert.equal((await entries(b)).length, 1);
  });
});

simulated("enqueues on a new queue keep their order", async (a) => {
  const calls = [];
  for (let job = 0; job < 30; job++) {
    calls.push(a.enqueue("/a/new/queue", `${job}`));
    await a.clock.sleep(2);
  }
  const names = await Promise.all(calls);
  assert.deepEqual(names, [...new Set(names)].sort());
});

simulated("a write in flight at a close succeeds or is unknown", async (a, b, cluster) => {
  const calls = (client) => [client.enqueue("/q", "job"), client.updateConfig("/c", { a: "1" })];
  await Promise.all([...calls(a), a.close()]);
  assert.equal((await entries(b)).length, 1);
  await assert.rejects(a.enqueue("/q", "job"), { code: "CLOSED" });
  cluster.disconnect(b);
  const unknown = calls(b).map((call) => assert.rejects(call, { code: "OUTCOME_UNKNOWN" }));
  await Promise.all([...unknown, b.close()]);
});

simulated("failing jobs are set aside", async (a) => {
  await a.authenticate({ user: "ann", password: "secret" });
  const large = "x".repeat(900_000);
  const names = await Promise.all(times(4, () => a.enqueue("/q", large, { priority: 5 })));
  await a.enqueue("/q", "good");
  const fail = (job) => job.setAside().then(() => job.name);
  assert.deepEqual(await Promise.all(times(4, () => a.take("/q", fail))), names.sort());
  assert.equal(await a.take("/q", text), "good");
  assert.deepEqual(await a.children("/q/failed/entries"), names);
  assert.equal(await a.take("/q/failed", text), large);
});

simulated("a queue names the znode that an ACL refuses", async (a, _, cluster) => {
  await fill(a, 1);
  await a.setAcl("/q/entries", world("cra"));
  await assert.rejects(a.take("/q", text), { code: "NO_AUTH", path: "/q/entries" });
  await a.setAcl("/q/entries", world("cdra"));
  const blind = await cluster.connect({ acl: world("cd") });
  await assert.rejects(blind.take("/q", text), { code: "NO_AUTH", path: /taken/ });
  assert.deepEqual(await a.children("/q/taken", latest), []);
  await a.create("/q/failed", "", { acl: world("r") });
  const refused = a.take("/q", (job) => job.setAside());
  await assert.rejects(refused, { code: "NO_AUTH", path: "/q/failed/entries" });
  await a.take("/q", (job) => job.finish().then(() => assert.rejects(job.finish(), TypeError)));
  const waiting = a.take("/q", text);
  await a.clock.sleep(200);
  const path = await a.create("/q/entries/entry-100-", "", { sequential: true, acl: world("a") });
  await assert.rejects(waiting, { code: "NO_AUTH", path });
});

simulated("a shutdown gives up on a job when its signal aborts", async (a, b) => {
  await fill(a, 1);
  const work = a.take("/q", ({ signal }) => a.clock.sleep(Infinity, { signal }));
  const ended = assert.rejects(work, { code: "CLOSED" });
  await a.clock.sleep(500);
  assert.equal(await a.shutdown({ signal: a.clock.timeout(1000) }), false);
  await ended;
  assert.equal(await b.take("/q", text), "0");
});

/** Five workers, until the client closes. */
function serve(client, work) {
  const worker = async () => {
    for (;;) {
      const error = await client.take("/q", work).catch((error) => error);
      if (error?.code === "CLOSED") return;
      assert.ok(!error || error instanceof LostError, error);
    }
  };
  return Promise.all(times(5, worker));
}

test("graceful restarts and killed leaders neither lose nor repeat a job", async () => {
  const story = async (cluster) => {
    const [observer, ran] = [await cluster.connect(), []];
    const names = await fill(observer, 200);
    const restart = async () => {
      while ((await entries(observer)).length > 0) {
        const client = await cluster.connect();
        const workers = serve(client, async (job) => {
          ran.push(job.name);
          await client.clock.sleep(300 * cluster.random());
        });
        await cluster.advance(1000 * cluster.random());
        await Promise.all([client.shutdown(), workers]);
      }
    };
    const kill = cluster.advance(2000 * cluster.random()).then(() => cluster.killLeader());
    await Promise.all([...times(3, restart), kill]);
    assert.deepEqual(ran.sort(), names.sort());
  };
  for (let seed = 1; seed <= 20; seed++) await simulate(story, { seed });
});

test("under random faults an entry has one holder, and never runs after it finished", async () => {
  const story = async (cluster) => {
    const clients = await Promise.all(times(3, () => cluster.connect()));
    const [holders, finished] = [new Map(), new Set()];
    const names = await fill(clients[0], 150);
    const work = (client) => async (job) => {
      const former = holders.get(job.name);
      assert.ok(!former || (!former.isHeld() && former.token < job.token));
      assert.ok(!finished.has(job.name));
      holders.set(job.name, job);
      await client.clock.sleep(20_000 * cluster.random() ** 3);
      if (cluster.random() < 0.3) throw new LostError("/q", "the test gives it back");
      await (cluster.random() < 0.2 ? job.setAside() : job.finish());
      finished.add(job.name);
    };
    const emptied = async () => {
      while ((await entries(clients[0]).catch(() => names)).length > 0) await cluster.advance(2000);
    };
    await Promise.race([emptied(), ...clients.map((client) => serve(client, work(client)))]);
    assert.equal(holders.size, names.length);
  };
  for (let seed = 1; seed <= 30; seed++) await simulate(story, { seed, faults: true });
});

simulated("a lock can be tried, and a temporary one leaves no path", async (a, b, cluster) => {
  const attempt = await a.tryLock("/l/17", () => b.tryLock("/l/17", assert.fail), {
    temporary: true,
  });
  assert.deepEqual(attempt, { acquired: true, value: { acquired: false } });
  await a.lock("/l/kept", () => {});
  await cluster.advance(130_000);
  assert.deepEqual(await a.children("/l"), ["kept"]);
});

simulated("a former holder cannot write, even in its next session", async (a, b, cluster) => {
  const set = (data) => [{ op: "set", path: "/value", data }];
  const work = a.lock("/l", async ({ transaction }) => {
    await assert.rejects(transaction(set("")), { code: "NO_NODE", path: "/value", index: 0 });
    assert.equal((await transaction([{ op: "create", path: "/value" }]))[0].path, "/value");
    await cluster.expire(a);
    await b.lock("/l", (hold) => hold.transaction(set("new")));
    await cluster.advance(5000);
    await transaction(set("old"));
  });
  await assert.rejects(work, { code: "LOST", message: /nothing was changed/ });
  assert.equal((await b.get("/value", latest)).text, "new");
});

simulated("an observer follows the leader", async (a, b, cluster) => {
  const leaders = b.watchLeader("/e");
  assert.deepEqual([await next(leaders), await b.leader("/e")], [undefined, undefined]);
  const lead = (name) => async ({ token }) => {
    assert.deepEqual(await b.leader("/e"), { name, token });
    assert.deepEqual(await next(leaders), { name, token });
    await cluster.expire(b);
    await cluster.advance(5000);
  };
  await Promise.all(["one", "two"].map((name) => a.elect("/e", lead(name), { name })));
  assert.deepEqual(await leaders.next(), { done: false, value: undefined });
});

simulated("configuration follows direct edits, and spares other data", async (a, b) => {
  await a.updateConfig("/c", { limit: "1" });
  const configs = a.watchConfig("/c");
  await next(configs);
  await b.set("/c/limit", "2");
  assert.deepEqual((await next(configs)).values, { limit: "2" });
  await b.delete("/c/limit");
  assert.deepEqual((await next(configs)).values, {});
  await a.create("/json", "{}");
  await assert.rejects(a.updateConfig("/json", { limit: "1" }), /holds other data/);
  assert.equal((await a.get("/json")).text, "{}");
});

simulated("paths are created, and subtrees deleted", async (a) => {
  for (const path of ["/t/a/b/c", "/t/a/b", "/t/z", "/t2", "/"]) await a.ensurePath(path);
  await Promise.all(times(600, (child) => a.create(`/t/a/${child}`.padEnd(5000, "x"))));
  for (const path of ["/", "/zookeeper"])
    await assert.rejects(a.deleteTree(path), { code: "BAD_ARGUMENTS" });
  await a.setAcl("/t/a/b", world("ra"));
  await assert.rejects(a.deleteTree("/t"), { code: "NO_AUTH", path: "/t/a/b" });
  await a.setAcl("/t/a/b", world("dra"));
  await a.deleteTree("/t");
  await a.deleteTree("/t");
  assert.deepEqual(await a.children("/"), ["t2", "zookeeper"]);
});

simulated("every call refuses unknown options", async (a) => {
  const calls = { status: [], shutdown: [], transaction: [[]], join: ["/a", "", text] };
  const names = "members watchConfig getConfig leader watchLeader ensurePath deleteTree";
  for (const name of names.split(" ")) calls[name] = ["/a"];
  for (const name of ["lock", "tryLock", "elect", "take"]) calls[name] = ["/a", text];
  for (const [name, args] of Object.entries(calls))
    await assert.rejects(async () => a[name](...args, { acl: [] }), /unknown option "acl"/, name);
  await assert.rejects(a.transaction([{ op: "set", path: "/", data: "", acl: [] }]), TypeError);
});

simulated("an error's stack has the caller", async (a) => {
  await a.create("/closed", "", { acl: world("a") });
  for (const [name, argument] of [["get"], ["enqueue", ""], ["lock", text], ["take", text]]) {
    const caller = async () => void (await a[name]("/closed", argument));
    await assert.rejects(caller, { stack: /at async caller/ }, name);
  }
});

simulated("a burst on a semaphore keeps its order and its limit", async (a) => {
  const order = [];
  let running = 0;
  const task = (number) => async () => {
    assert.ok(++running <= 3);
    order.push(number);
    await a.clock.sleep(1);
    running--;
  };
  await a.ensurePath("/permits");
  await a.elect("/e", () => Promise.all(times(500, (it) => a.lock("/permits", task(it), { limit: 3 }))));
  assert.deepEqual(order, times(500, Number));
});

simulated("only signal ends a cache, and its readers with it", async (a) => {
  const [wait, whole, one] = times(3, () => new AbortController());
  const cache = await a.cache("/c", { waitSignal: wait.signal, signal: whole.signal });
  const [first, second] = [cache.changes({ signal: one.signal }), cache.changes()];
  wait.abort();
  one.abort("one");
  await a.create("/c");
  await assert.rejects(first.next(), /one/);
  assert.equal((await second.next()).value.path, "/c");
  whole.abort("whole");
  for (const reader of [second, cache.changes()]) await assert.rejects(reader.next(), /whole/);
  await assert.rejects(a.watch("/c", { waitSignal: AbortSignal.abort("wait") }), /wait/);
});

simulated("disposing of a client closes it", async (a) => {
  await a[Symbol.asyncDispose]();
  await assert.rejects(a.get("/"), { code: "CLOSED" });
});

simulated("a waiter whose znode is deleted holds up no other of its client", async (a, b, cluster) => {
  await b.lock("/l", async () => {
    const stop = new AbortController();
    const writer = a.lock("/l", assert.fail, { waitSignal: stop.signal });
    await cluster.advance(1000);
    const reader = a.lock("/l", () => "read", { shared: true });
    await cluster.advance(1000);
    await b.delete(`/l/${(await b.children("/l")).find((name) => name.includes("__lock__"))}`);
    assert.equal(await reader, "read");
    stop.abort();
    await assert.rejects(writer, { name: "AbortError" });
  }, { shared: true });
});
