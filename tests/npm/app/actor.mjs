// Runs one recipe with the JavaScript client. `behaviours.mjs` describes its input and output.

import { once } from "node:events";
import { createInterface } from "node:readline";
import { connect } from "otterkeeper";

const [server, recipe, path, timeout] = process.argv.slice(2);
const znode = `${path}/a__party____lock__0000000000`;
const options = { servers: server, sessionTimeout: Number(timeout), requestTimeout: 60_000 };
const client = await connect(options);
const handle = new AbortController();
const { signal } = handle;
let latest;

async function hold(held) {
  latest = held;
  console.log(`holds ${held.isHeld()}`);
  if (!held.signal.aborted) await once(held.signal, "abort");
  console.log("lost");
  throw held.signal.reason;
}

async function show(values, describe) {
  for await (const value of values) console.log(await describe(value));
}

async function read() {
  try {
    return (await client.get(znode)).text;
  } catch (error) {
    if (["SESSION_EXPIRED", "OUTCOME_UNKNOWN"].includes(error.code)) return read();
    throw error;
  }
}

const recipes = {
  lock: () => client.lock(path, hold, { signal }),
  semaphore: () => client.lock(path, hold, { signal, limit: 2 }),
  queue: () => client.take(path, hold, { signal }),
  member: () => client.join(path, "", hold, { signal, rejoin: true }),
  election: () => client.elect(path, hold, { signal, rejoin: true }),
  async watch() {
    const events = await client.watch(znode, { signal });
    console.log(await read());
    await show(events, read);
  },
  async cache() {
    const cache = await client.cache(path, { signal });
    console.log(cache.znodes.get(znode).text);
    await show(cache.changes(), (change) => change.znode.text);
  },
  members: () => show(client.members(path, { signal }), ([member]) => member?.text),
  leader: () => show(client.watchLeader(path, { signal }), (leader) => leader?.name),
  settings: () => show(client.watchConfig(path, { signal }), ({ values }) => JSON.stringify(values)),
};
recipes[recipe]().then(
  () => console.log("ended"),
  (error) => console.log(`ended: ${error.code}`),
);

for await (const line of createInterface(process.stdin)) {
  if (line === "drop") handle.abort();
  else if (line === "close") await client.close();
  else if (line === "freeze") {
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3000);
    console.log(`held ${latest.isHeld()}`);
  } else {
    await Promise.all(Array.from({ length: 3000 }, () => client.exists("/")));
    console.log("answered");
  }
}
process.exit();
