// A program written against the npm package of 0.1.4. It uses what that added, and never changes.

import * as ok from "otterkeeper";
import { type Cluster, type SimulateOptions, simulate } from "otterkeeper/testing";

function same<T>(found: T, expected: T): void {
  const [a, b] = [JSON.stringify(found), JSON.stringify(expected)];
  if (a !== b) throw new Error(`${a} is not ${b}`);
}
const failure = (call: Promise<unknown>): Promise<unknown> => call.catch((error) => error);

export const zxidOf = (event: ok.WatchEvent): bigint | undefined => event.zxid;

async function subtrees(client: ok.Client): Promise<void> {
  await client.ensurePath("/a/b/c", { signal: client.clock.timeout(10_000) });
  same(await client.children("/a/b"), ["c"]);
  await client.deleteTree("/a/b", { signal: client.clock.timeout(10_000) });
  same(await client.children("/a"), []);
}

async function locks(client: ok.Client, rival: ok.Client): Promise<void> {
  const options: ok.LockOptions = { name: "otter", shared: false, temporary: true };
  const work = async (hold: ok.LockHold): Promise<ok.LockHold> => {
    same(hold.znode.startsWith("/lock/"), true);
    const [created] = await hold.transaction([{ op: "create", path: "/guarded" }]);
    same(created.path, "/guarded");
    const busy: ok.Attempt<number> = await rival.tryLock("/lock", () => 1, options);
    same(busy, { acquired: false });
    const clock: ok.TimeoutClock = rival.clock;
    const waitSignal = clock.timeout(500);
    same((await failure(rival.lock("/lock", () => 1, { waitSignal }))) === waitSignal.reason, true);
    return hold;
  };
  const former = await client.lock("/lock", work, options);
  const late = former.transaction([{ op: "delete", path: "/guarded" }]);
  same((await failure(late)) instanceof ok.LostError, true);
  same(await rival.tryLock("/free", () => 2), { acquired: true, value: 2 });
}

async function elections(client: ok.Client, observer: ok.Client): Promise<void> {
  const leaders: ok.Subscription<ok.Leader | undefined> = observer.watchLeader("/election");
  same((await leaders.next()).value, undefined);
  const options: ok.WaitOptions = { name: "otter", waitSignal: client.clock.timeout(10_000) };
  const lead = async (hold: ok.LockHold): Promise<void> => {
    same((await leaders.next()).value?.name, "otter");
    const leader: ok.Leader | undefined = await observer.leader("/election");
    same([leader?.name, leader?.token === hold.token], ["otter", true]);
  };
  await client.elect("/election", lead, options);
  leaders.close();
}

async function queues(cluster: Cluster, client: ok.Client, worker: ok.Client): Promise<void> {
  const name = await client.enqueue("/queue", "bad");
  await worker.take("/queue", async (job: ok.Job) => {
    same(job.name, name);
    await job.setAside();
  });
  const finish = async (job: ok.Job): Promise<string> => {
    await job.finish();
    return job.text;
  };
  const waitSignal = cluster.clock.timeout(10_000);
  same(await worker.take("/queue/failed", finish, { waitSignal }), "bad");

  await client.enqueue("/queue", "slow");
  let drained: Promise<boolean> | undefined;
  await worker.take("/queue", async () => {
    drained = worker.shutdown({ signal: cluster.clock.timeout(10_000) });
    await cluster.clock.sleep(1000);
  });
  same(await drained, true);
}

const calm: SimulateOptions = { seed: 14 };
await simulate(async (cluster) => {
  const client = await cluster.connect();
  const other = await cluster.connect();
  await subtrees(client);
  await locks(client, other);
  await elections(client, other);
  await queues(cluster, client, other);
}, calm);

const stormy: SimulateOptions = { seed: 14, faults: true, faultInterval: 8000 };
await simulate(async (cluster) => {
  await cluster.connect();
  // With the default interval, the first fault would have come by now.
  await cluster.advance(4500);
  same(cluster.log, []);
  await cluster.advance(30_000);
  same(cluster.log.length > 0, true);
}, stormy);
