// A program written against the npm package of 0.1.3. It uses every export, and never changes.

import * as ok from "otterkeeper";
import { type Cluster, type SimulateOptions, simulate } from "otterkeeper/testing";

function same<T>(found: T, expected: T): void {
  const [a, b] = [JSON.stringify(found), JSON.stringify(expected)];
  if (a !== b) throw new Error(`${a} is not ${b}`);
}
const next = async <T>(events: ok.Subscription<T>): Promise<T> => (await events.next()).value;
const failure = (call: Promise<unknown>): Promise<unknown> => call.catch((error) => error);
const abortable: ok.Abortable = { signal: new AbortController().signal };
const acl: ok.Acl[] = [{ scheme: "world", id: "anyone", permissions: "cdrwa" }];

export const webSocket = (url: string): ok.WebSocketLike => new WebSocket(url);
export const remote: ok.ConnectOptions = { servers: ["a:1"], webSocket, auth: { token: "t" } };
export const modes: ok.ZnodeOptions["mode"][] = ["persistent", "container", { ttl: 1 }];

async function znodes(client: ok.Client): Promise<void> {
  const events = await client.watch("/a", { recursive: true, ...abortable });
  const data: ok.Data = new Uint8Array([104, 105]);
  same(await client.create("/a", data), "/a");
  const event: ok.WatchEvent = await next(events);
  same([event.type, event.path], ["created", "/a"]);
  events.close();

  const latest: ok.ReadOptions = { linearizable: true };
  const znode: ok.Znode = await client.get("/a", latest);
  same([znode.text, znode.data.length, znode.stat.dataLength], ["hi", 2, 2]);
  const child = await client.create("/a/", "", { mode: "ephemeral", sequential: true, acl });
  same(await client.children("/a"), ["0000000000"]);
  same((await client.exists(child))?.ephemeralOwner === client.sessionId, true);
  const first: ok.WriteOptions = { version: 0 };
  await client.setAcl("/a", acl, first);
  same((await client.getAcl("/a")).acl[0].permissions, "cdrwa");
  const stat: ok.Stat = await client.set("/a", "new", first);
  same([stat.version, stat.cversion, stat.aversion, stat.numChildren], [1, 1, 1, 1]);
  same(stat.czxid < stat.pzxid && stat.pzxid < stat.mzxid && stat.ctime <= stat.mtime, true);

  const operations: ok.Operation[] = [
    { op: "check", path: "/a", version: 1 },
    { op: "create", path: "/b" },
    { op: "set", path: "/b", data: "b" },
    { op: "setAcl", path: "/b", acl },
    { op: "delete", path: child },
  ];
  const results: ok.OperationResult[] = await client.transaction(operations, abortable);
  same([results[1].path, results[2].stat?.version], ["/b", 1]);
  const error = await failure(client.delete("/a", first));
  same(error instanceof ok.RequestError && error.code, "BAD_VERSION");
  same(error instanceof ok.OtterkeeperError, true);
}

async function recipes(client: ok.Client): Promise<void> {
  const named: ok.HoldOptions = { name: "otter", ...abortable };
  const holds = (hold: ok.Hold): boolean => hold.isHeld() && hold.token > 0n;
  same(await client.lock("/lock", holds, { shared: true, ...named }), true);
  same(await client.elect("/election", holds, named), true);
  const members: ok.Member[] = await client.join("/group", "me", () =>
    next(client.members("/group")),
  );
  same([members[0].text, typeof members[0].name, members[0].token > 0n], ["me", "string", true]);
  await client.enqueue("/queue", "later");
  same(await client.enqueue("/queue", "urgent", { priority: 1 }), "entry-001-0000000001");
  same(await client.take("/queue", (job: ok.Value) => job.text, named), "urgent");
  const version = await client.updateConfig("/config", { limit: "1", gone: null });
  const config: ok.Config = await client.getConfig("/config");
  same([config.version, config.values], [version, { limit: "1" }]);
  same(await next(client.watchConfig("/config")), config);
}

async function faults(cluster: Cluster): Promise<void> {
  const client = await cluster.connect({ sessionTimeout: 6000 });
  const clock: ok.Clock = client.clock;
  const status: ok.Subscription<ok.SessionEvent> = client.status();
  const lost = client.lock("/lock", async ({ signal }) => {
    await cluster.expire(client);
    await clock.sleep(60_000, { signal });
  });
  same((await failure(lost)) instanceof ok.LostError, true);
  for await (const event of status) if (event.type === "expired") break;

  const leader = await cluster.leader();
  same(await cluster.killLeader(), leader);
  cluster.restart(leader);
  cluster.freeze(client);
  cluster.thaw(client);
  cluster.disconnect(client);
  cluster.reconnect(client);
  await cluster.advance(5000 + cluster.random());
  cluster.partition(...cluster.nodes.map((node) => [node]));
  same((await failure(client.create("/c"))) instanceof ok.OutcomeUnknownError, true);
  same((await failure(ok.connect(cluster.options()))) instanceof ok.ConnectionError, true);
  cluster.heal();
  cluster.kill(1);
  same(cluster.log.length > 0 && cluster.clock.now() > 5000, true);
}

const options: SimulateOptions = { seed: 13, nodes: 3, faults: false, timeLimit: 600_000 };
await simulate(async (cluster) => {
  const limits = { connectTimeout: 8000, requestTimeout: 8000, requestBytes: 100_000 };
  const client = await ok.connect({ ...cluster.options(), ...limits, acl });
  const credentials: ok.Credentials = { user: "ann", password: "secret" };
  await client.authenticate(credentials);
  await znodes(client);
  await recipes(client);
  await client.close();
  await faults(cluster);
}, options);
