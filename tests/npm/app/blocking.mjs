// Handlers that block the event loop. The arguments are the servers and the command line's program.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { connect } from "otterkeeper";

const [servers, program] = process.argv.slice(2);
const client = await connect({ servers, sessionTimeout: 9000 });
const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
const claims = () => String(execFileSync(program, ["ls", "/q/taken", "--server", servers]));
for (const text of ["slow", "outlasts", "last"]) await client.enqueue("/q", text);

const [stopper, runs, returned] = [new AbortController(), [], []];
const handler = ({ text }) => {
  const isFirstRun = !runs.includes(text);
  runs.push(text);
  // The session is certain for 6 s, and lasts for 12.
  if (text === "slow") block(6100);
  while (text === "outlasts" && isFirstRun && claims() !== "") block(500);
  if (text === "last") stopper.abort();
};
const onGiveBack = (reason, job) => returned.push(`${job.text}: ${reason.code}`);
await client.work("/q", handler, { waitSignal: stopper.signal, onError: assert.ifError, onGiveBack });
assert.deepEqual(runs, ["slow", "outlasts", "outlasts", "last"]);
assert.deepEqual(returned, ["outlasts: LOST"]);

await client.enqueue("/q", "slow");
await client.take("/q", () => block(6100));
assert.deepEqual(await client.children("/q/entries"), []);
await client.close();
