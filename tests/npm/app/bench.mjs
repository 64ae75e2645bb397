// `bench.mjs CLIENT OPERATION ADDRESS` prints requests per second, with 64 in flight and 100 bytes
// each. `bench.mjs expiry` prints the real milliseconds that a simulated 30 s session takes to
// expire.

import { once } from "node:events";
import { promisify } from "node:util";

const [name, operation, address] = process.argv.slice(2);
const [path, data] = [`/bench-${process.pid}`, Buffer.alloc(100)];

async function open() {
  if (name === "otterkeeper") return (await import("otterkeeper")).connect({ servers: address });
  const client = (await import("node-zookeeper-client")).default.createClient(address);
  client.connect();
  await once(client, "connected");
  const [create, get, set] = ["create", "getData", "setData"].map((it) =>
    promisify(client[it]).bind(client),
  );
  return { create, get, set };
}

async function throughput() {
  const client = await open();
  await client.create(path, data);
  const request = operation === "get" ? () => client.get(path) : () => client.set(path, data);
  const load = async (seconds) => {
    const end = performance.now() + seconds * 1000;
    let count = 0;
    await Promise.all(
      Array.from({ length: 64 }, async () => {
        for (; performance.now() < end; count++) await request();
      }),
    );
    return count / seconds;
  };
  await load(1);
  return load(3);
}

async function expiry(cluster) {
  const [client, other] = [
    await cluster.connect({ sessionTimeout: 30_000 }),
    await cluster.connect(),
  ];
  const events = await other.watch(path);
  await client.create(path, "", { mode: "ephemeral" });
  await events.next();
  const start = performance.now();
  cluster.freeze(client);
  await events.next();
  return performance.now() - start;
}

const result =
  name === "expiry" ? (await import("otterkeeper/testing")).simulate(expiry) : throughput();
console.log(Math.round(await result));
process.exit();
