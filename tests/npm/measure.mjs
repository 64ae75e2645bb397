// `cargo xtask npm --measure`: the figures in docs/javascript.md.

import { brotliCompressSync } from "node:zlib";
import { handover, install, run, stage, tool } from "./support.mjs";

const RUNS = 5;

function show(what, values) {
  values.sort((a, b) => a - b);
  console.log(`${what}: ${values[values.length >> 1]} (${values[0]} to ${values.at(-1)})`);
}

/** Runs each list of arguments in turn, and each run in a new process. */
async function bench(...variants) {
  const results = variants.map(() => []);
  for (let round = 0; round < RUNS; round++) {
    for (const [index, args] of variants.entries())
      results[index].push(Number((await run(process.execPath, ["bench.mjs", ...args])).stdout));
  }
  variants.forEach((args, index) => show(args.slice(0, 2).join(" "), results[index]));
}

await install("node-zookeeper-client@1.1.3");
const { stdout } = await run(tool("ESBUILD"), [
  "--bundle",
  "--format=esm",
  "node_modules/otterkeeper/dist/index.js",
]);
console.log(`size: ${stdout.length} bytes, ${brotliCompressSync(stdout).length} with brotli`);
await bench(["expiry"]);

const servers = await stage();
try {
  const { http, zk } = servers.addresses;
  for (const operation of ["get", "set"])
    await bench(["otterkeeper", operation, http[0]], ["node-zookeeper-client", operation, zk[0]]);
  for (const kind of ["node", "hidden", "hung"])
    console.log(kind, await handover(servers, kind, 10_000, kind === "hidden" ? 80_000 : 1000));
} finally {
  await servers.stop();
}
