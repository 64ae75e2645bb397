// The JavaScript client's load. `program.rs` describes its arguments and output.

import { createInterface } from "node:readline";
import { connect } from "otterkeeper";

const [servers, path, kind, ...numbers] = process.argv.slice(2);
const [count, workers, backlog] = numbers.map(Number);
const clients = [];
while (clients.length <= count)
  clients.push(await connect({ servers: servers.split(",")[clients.length % 3] }));
const writer = clients.shift();
const put = () => writer.enqueue(path, new Uint8Array(100));
const readers = [];
let done = 0;

async function repeat(step) {
  for (; ; done++) await step();
}

for (let filled = 0; filled < backlog; filled += 100)
  await Promise.all(Array.from({ length: 100 }, put));
if (kind === "config") await writer.updateConfig(path, { limit: "" });
for (const client of clients) {
  // Each job is replaced, so that the backlog stays the same.
  for (let worker = 0; worker < workers; worker++)
    repeat(() => client.take(path, () => void put()));
  if (kind === "lock") repeat(() => client.lock(path, () => {}));
  if (kind === "config") readers.push(client.watchConfig(path));
  if (kind === "hold") await new Promise((held) => client.lock(path, () => new Promise(held)));
}

const allRead = () => Promise.all(readers.map((reader) => reader.next()));
await allRead();
const lines = createInterface(process.stdin)[Symbol.asyncIterator]();
let cache;
while (!(await lines.next()).done) {
  cache?.close();
  const start = performance.now();
  if (kind === "cache") cache = await writer.cache(path);
  if (kind === "config") await writer.updateConfig(path, { limit: `${done++}` }).then(allRead);
  console.log(String(kind === "config" || cache ? performance.now() - start : done));
}
process.exit();
