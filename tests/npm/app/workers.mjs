// `work`, on the simulator.

import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { LostError, RequestError } from "otterkeeper";
import { simulate } from "otterkeeper/testing";
import { latest, simulated, times } from "./simulated.mjs";

const fill = async (client, ...texts) => {
  for (const text of texts) await client.enqueue("/q", text);
};
const entries = (client) => client.children("/q/entries", latest);
const failed = (client) => client.exists("/q/failed", latest);

simulated("work sets aside the jobs that fail, and reports them", async (a, b, cluster) => {
  await fill(a, "throws", "good", "finishes and throws", "sets itself aside");
  const errors = [];
  const handler = async (job) => {
    if (job.text.includes("finishes")) await job.finish();
    if (job.text.includes("aside")) await job.setAside();
    if (job.text.includes("throws")) throw new Error(job.text);
  };
  const working = a.work("/q", handler, { onError: (error) => errors.push(error.message) });
  await cluster.advance(5000);
  assert.deepEqual(errors, ["throws", "finishes and throws"]);
  assert.deepEqual(await entries(b), []);
  for (const text of ["throws", "sets itself aside"])
    assert.equal(await b.take("/q/failed", (job) => job.text), text);
  assert.deepEqual(await b.children("/q/failed/entries", latest), []);
  await Promise.all([a.shutdown(), working]);
});

for (const options of [{ sessionTimeout: 30_000 }, { requestTimeout: 3000 }])
  simulated(`an outage sets no job aside with ${JSON.stringify(options)}`, async (_, b, cluster) => {
    const a = await cluster.connect(options);
    await fill(a, ...times(10, String));
    const handler = async () => (await a.clock.sleep(3000), a.get("/q"));
    const working = a.work("/q", handler, { concurrency: 10, onError: assert.ifError, onGiveBack() {} });
    await cluster.advance(2000);
    cluster.kill(1), cluster.kill(2);
    await cluster.advance(25_000);
    cluster.heal();
    await cluster.advance(120_000);
    assert.deepEqual([await entries(b), await failed(b)], [[], undefined]);
    await Promise.all([a.shutdown(), working]);
  });

simulated("an entry that gets a child does not end the work", async (a, b, cluster) => {
  await fill(a, "parent", "next");
  const done = [];
  const handler = async ({ name, text }) => {
    if (text === "parent") await a.create(`/q/entries/${name}/child`);
    done.push(text);
  };
  const working = a.work("/q", handler, { onError: assert.ifError, onGiveBack() {} });
  await cluster.advance(20_000);
  assert.deepEqual([done, (await entries(b)).length], [["parent", "next"], 1]);
  await Promise.all([a.shutdown(), working]);
});

simulated("a shutdown lets work finish its jobs, and start no more", async (a, b, cluster) => {
  await fill(a, ...times(20, String));
  let started = 0;
  const working = a.work("/q", () => (started++, a.clock.sleep(5000)), { concurrency: 15 });
  await cluster.advance(2000);
  assert.deepEqual(await Promise.all([a.shutdown(), working]), [true, undefined]);
  assert.deepEqual([started, (await entries(b)).length], [15, 5]);
});

for (const [reaction, react] of Object.entries({
  throws: () => assert.fail("the request was cancelled"),
  returns: () => {},
}))
  simulated(`work keeps a job whose handler ${reaction} on an abort`, async (a, b, cluster) => {
    await fill(a, "job");
    const [name] = await entries(b);
    const tokens = [];
    const handler = ({ token, signal }) =>
      (tokens.push(token), a.clock.sleep(Infinity, { signal }).catch(react));
    const returned = [];
    const onGiveBack = (_, job) => returned.push(job.token);
    const working = a.work("/q", handler, { onError: assert.ifError, onGiveBack });
    const outage = async (ms) => {
      cluster.disconnect(a);
      await cluster.advance(ms);
      cluster.reconnect(a);
    };
    await cluster.advance(1000);
    for (const harm of [
      () => b.delete(`/q/taken/${name}`),
      () => outage(8000),
      () => outage(60_000),
      () => cluster.expire(a),
    ]) {
      const before = tokens.length;
      await harm();
      await cluster.advance(30_000);
      assert.ok(tokens.length === before + 1 && tokens.at(-1) > tokens.at(-2), `${harm}`);
    }
    assert.equal(await a.shutdown({ signal: a.clock.timeout(1000) }), false);
    await working;
    assert.deepEqual([await entries(b), await failed(b)], [[name], undefined]);
    assert.deepEqual(returned, tokens);
  });

for (const [option, left] of Object.entries({ signal: 5, waitSignal: 2 }))
  simulated(`${option} stops work, and leaves the client open`, async (a, _, cluster) => {
    await fill(a, ...times(5, String));
    const [stopper, returned] = [new AbortController(), []];
    const onGiveBack = (reason) => returned.push(reason);
    const options = { concurrency: 3, [option]: stopper.signal, onError: assert.ifError, onGiveBack };
    const working = a.work("/q", ({ signal }) => a.clock.sleep(5000, { signal }), options);
    await cluster.advance(1000);
    stopper.abort("enough");
    await working;
    await a.work("/q", assert.fail, options);
    assert.deepEqual(returned, times(left - 2, () => "enough"));
    assert.deepEqual([(await entries(a)).length, await a.children("/q/taken")], [left, []]);
  });

simulated("an outage does not keep stopped work from ending", async (a, _, cluster) => {
  await fill(a, "job");
  const [stopper, returned] = [new AbortController(), []];
  const handler = () => (cluster.disconnect(a), stopper.abort());
  const onGiveBack = (reason) => returned.push(reason.code);
  await a.work("/q", handler, { waitSignal: stopper.signal, onGiveBack });
  assert.deepEqual(returned, ["OUTCOME_UNKNOWN"]);
});

simulated("a job whose session ends before its result arrives is reported", async (a, b, cluster) => {
  await fill(a, "job");
  const returned = [];
  const handler = () => returned.length === 0 && cluster.disconnect(a);
  const working = a.work("/q", handler, { onGiveBack: (reason) => returned.push(reason) });
  await cluster.advance(30_000);
  cluster.reconnect(a);
  await cluster.advance(10_000);
  assert.ok(returned.length === 1 && returned[0] instanceof LostError, `${returned}`);
  assert.deepEqual(await entries(b), []);
  await Promise.all([a.shutdown(), working]);
});

for (const [manner, giveBack] of Object.entries({
  "awaits it": (job) => job.giveBack(),
  "does not await it": (job) => void job.giveBack(),
  "leaves it to onError": () => assert.fail("the database is down"),
}))
  simulated(`a job that goes back cannot spin if its handler ${manner}`, async (a, b, cluster) => {
    await fill(a, "job");
    const starts = [];
    let returned = 0;
    const handler = (job) => starts.push(cluster.clock.now()) < 5 && giveBack(job);
    const options = { concurrency: 3, onError: (_, job) => job.giveBack(), onGiveBack: () => returned++ };
    const working = [a, b].map((client) => client.work("/q", handler, options));
    await cluster.advance(10_000);
    assert.deepEqual([starts.length, returned], [5, 4]);
    assert.ok(starts.slice(1).every((start, index) => start - starts[index] >= 1000), `${starts}`);
    assert.deepEqual([await entries(b), await failed(b)], [[], undefined]);
    await Promise.all([a.shutdown(), b.shutdown(), ...working]);
  });

simulated("a throttled job goes back twice, and is then set aside", async (a, b, cluster) => {
  await fill(a, "2", "3");
  const [runs, errors, returned] = [{ 2: 0, 3: 0 }, [], []];
  const handler = ({ text }) => {
    if (runs[text]++ < Number(text)) throw new RequestError("THROTTLED_OP", "too many", "/");
  };
  const onError = (_, job) => errors.push(job.text);
  const onGiveBack = (reason, job) => returned.push(`${job.text} ${reason.code}`);
  const working = a.work("/q", handler, { onError, onGiveBack });
  await cluster.advance(10_000);
  assert.deepEqual([runs, errors], [{ 2: 3, 3: 3 }, ["3"]]);
  assert.deepEqual(returned, [2, 2, 3, 3].map((text) => `${text} THROTTLED_OP`));
  assert.equal(await b.take("/q/failed", (job) => job.text), "3");
  await Promise.all([a.shutdown(), working]);
});

simulated("onError may settle its job, and ends the work if it throws", async (a, b) => {
  await fill(a, "finish", "setAside", "no such method");
  const returned = [];
  const onGiveBack = (_, job) => returned.push(job.text);
  const working = a.work("/q", () => assert.fail(), { onError: (_, job) => job[job.text](), onGiveBack });
  await assert.rejects(working, /not a function/);
  assert.deepEqual(returned, ["no such method"]);
  assert.equal(await b.take("/q", (job) => job.text), "no such method");
  assert.equal(await b.take("/q/failed", (job) => job.text), "setAside");
  assert.deepEqual([await entries(b), await b.children("/q/failed/entries")], [[], []]);
});

simulated("many calls add one listener to their signal, and remove it", async (a) => {
  const stopper = new AbortController();
  const { signal } = stopper;
  const calls = Promise.all(times(30, () => a.exists("/", { signal })));
  assert.equal(getEventListeners(signal, "abort").length, 1);
  await calls;
  await a.clock.sleep(1);
  assert.equal(getEventListeners(signal, "abort").length, 0);
  const waits = times(30, () => assert.rejects(a.take("/q", assert.fail, { signal }), /enough/));
  stopper.abort(new Error("enough"));
  await Promise.all(waits);
});

simulated("work ends quietly if a shutdown cuts off a verdict", async (a, _, cluster) => {
  await fill(a, "job");
  const working = a.work("/q", (job) => (cluster.disconnect(a), job.setAside()), { onGiveBack() {} });
  await cluster.advance(1000);
  assert.equal(await a.shutdown({ signal: a.clock.timeout(1000) }), false);
  await working;
});

simulated("a refusal ends work, after its running jobs", async (a, b) => {
  await fill(a, "slow", "fails");
  await a.create("/q/failed", "", { acl: [{ scheme: "world", id: "anyone", permissions: "r" }] });
  const handler = ({ text }) => (text === "slow" ? a.clock.sleep(3000) : assert.fail());
  const working = a.work("/q", handler, { concurrency: 2, onError() {}, onGiveBack() {} });
  await assert.rejects(working, { code: "NO_AUTH", path: "/q/failed/entries" });
  assert.equal(await b.take("/q", (job) => job.text), "fails");
  assert.deepEqual(await entries(b), []);
});

simulated("an entry that no worker may read neither blocks the others nor ends work", async (a, b) => {
  await fill(a, "hidden", "first");
  const [name] = await entries(b);
  const setAcl = (permissions) => b.setAcl(`/q/entries/${name}`, [{ scheme: "world", id: "anyone", permissions }]);
  await setAcl("a");
  const done = [];
  const working = a.work("/q", ({ text }) => void done.push(text));
  await a.clock.sleep(12_000);
  await b.enqueue("/q", "second");
  await a.clock.sleep(1000);
  assert.deepEqual(done, ["first", "second"]);
  await setAcl("cdrwa");
  await a.clock.sleep(6000);
  assert.deepEqual(done, ["first", "second", "hidden"]);
  await a.shutdown();
  await working;
});

simulated("work checks its arguments before it takes a job", async (a) => {
  await fill(a, "job");
  await assert.rejects(a.work("/q", { concurrency: 2 }), TypeError);
  await assert.rejects(a.work("/q", assert.fail, { onError: "log" }), TypeError);
  await assert.rejects(a.work("/q", assert.fail, { retries: 3 }), /unknown option "retries"/);
  await assert.rejects(a.work("q", assert.fail), { code: "BAD_ARGUMENTS" });
  for (const concurrency of [0, 1.5, Infinity])
    await assert.rejects(a.work("/q", assert.fail, { concurrency }), RangeError);
  assert.equal((await entries(a)).length, 1);
});

test("under random faults, work does every healthy job and sets aside only the others", async () => {
  const story = async (cluster) => {
    const clients = await Promise.all(times(2, () => cluster.connect()));
    const isBad = (text) => text % 10 === 0;
    await fill(clients[0], ...times(60, String));
    const done = new Set();
    const handler = async ({ text, signal }, { clock }) => {
      await clock.sleep(20_000 * cluster.random() ** 2, { signal });
      assert.ok(!isBad(text));
      done.add(text);
    };
    const options = { concurrency: 3, onError: (_, job) => assert.ok(isBad(job.text)), onGiveBack() {} };
    const working = clients.map((it) => it.work("/q", (job) => handler(job, it), options));
    const emptied = async () => {
      while ((await entries(clients[0]).catch(() => [""])).length > 0) await cluster.advance(2000);
    };
    await Promise.race([emptied(), ...working]);
    assert.equal(done.size, 54);
    await Promise.all([...clients.map((it) => it.shutdown()), ...working]);
  };
  for (let seed = 1; seed <= 10; seed++) await simulate(story, { seed, faults: true });
});
