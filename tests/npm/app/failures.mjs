// A client that cannot go on says why. The argument is the server's program.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { connect } from "otterkeeper";
import { WebSocket } from "ws";

async function serve() {
  const flags = ["dev", "--json", "--nodes=1", "--http=127.0.0.1:0", "--zk=127.0.0.1:0"];
  const child = spawn(process.argv[2], flags, { stdio: ["pipe", "pipe", "ignore"] });
  process.on("exit", () => child.kill());
  const [line] = await once(createInterface(child.stdout), "line");
  return { address: JSON.parse(line).http[0], stop: () => (child.kill(), once(child, "exit")) };
}

const [old, empty] = await Promise.all([serve(), serve()]);
await assert.rejects(connect({ servers: `${old.address}/no`, connectTimeout: 3000 }), /HTTP 4/);

// The second attempt throws, and later ones reach a server without the client's data.
let attempts = 0;
let isReplaced = false;
const client = await connect({
  servers: old.address,
  sessionTimeout: 4000,
  webSocket(url) {
    if (isReplaced && attempts++ === 0) throw new Error("no certificate");
    return new WebSocket(isReplaced ? url.replace(old.address, empty.address) : url);
  },
});
for (let job = 0; job < 50; job++) await client.enqueue("/other", "");
const reasons = [];
const drain = async (stream) => {
  for await (const { reason } of stream) reasons.push(reason);
};
const waits = [
  drain(await client.watch("/w")),
  drain(client.status()),
  drain(client.watchConfig("/c")),
  client.take("/q", assert.fail),
  client.work("/q", assert.fail),
].map((it) => assert.rejects(it, { code: "CLOSED", message: /reset or replaced/ }));
isReplaced = true;
await Promise.all([old.stop(), ...waits]);
assert.match(reasons.join(), /no certificate/);
await empty.stop();
