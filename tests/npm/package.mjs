// The npm package, installed from its tarball outside of the checkout (docs/testing.md).

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { describe, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { brotliCompressSync } from "node:zlib";
import { app, handover, install, run, secureSettings, stage, start, tool } from "./support.mjs";

await install();
await import(join(app, "kit.mjs"));
await import(join(app, "recipes.mjs"));
await import(join(app, "workers.mjs"));
await import(join(app, "rejoin.mjs"));
await import(join(app, "guarantees.mjs"));
await import("./behaviours.mjs");

const GUIDE = "docs/getting-started.md";
const secure = await secureSettings();
const node = process.execPath;
const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const readOld = (path) => readFileSync(join(tool("OLD_MANUAL"), path), "utf8");
const blocks = (page, language, from = read) =>
  Array.from(from(page).matchAll(new RegExp("```" + language + "\n(.*?)```", "gs")), (it) => it[1]);
/** What `pick` finds in today's manual and, if that differs, in the last release's. */
function versions(pick) {
  const [today, old] = [pick(read), pick(readOld)];
  return isDeepStrictEqual(today, old) ? [today] : [today, old];
}
const save = (name, text) => (writeFileSync(join(app, name), text), name);
// Node caches modules by name, and some tests run at the same time.
const saveModule = (text) => save(`${randomUUID()}.mjs`, text);

const isMasterSample = (sample) => sample.includes("rejoin: true");

function staged(name, body, settings) {
  test(name, { timeout: 180_000 }, async (context) => {
    // A debug server on a busy machine can stall for longer than the default timeout.
    const servers = await stage({
      OTTERKEEPER_ELECTION_MIN_MS: name.includes("first lock") ? "600" : "2000",
      ...(name.includes("Kazoo") && { OTTERKEEPER_CONFIG: secure }),
      ...settings,
    });
    context.after(servers.stop);
    await body(servers);
  });
}

test("the package has the licences of the libraries in its WebAssembly", () => {
  const notices = join(app, "node_modules/otterkeeper/THIRD-PARTY-NOTICES.txt");
  assert.match(readFileSync(notices, "utf8"), /^wasm-bindgen v/m);
});

const others = tool("RUNTIMES").split(delimiter).filter(Boolean);
for (const runtime of [node, "chromium", ...others]) {
  const name = /tools\/([^/]+)/.exec(runtime)?.[1] ?? runtime.split("/").pop();
  for (const scenario of ["killedLeader", "silentNetwork", "cutTransaction", "sharedWithKazoo"]) {
    staged(`${scenario} in ${name}`, async (stage) => {
      const result = stage.hears("result");
      const program = stage.launch(runtime, scenario);
      assert.equal(await result, "ok");
      if (runtime === "chromium")
        assert.doesNotMatch([...stage.served].join(), /simulator|testing/);
      else assert.equal(await program.exited, 0);
    });
  }
  if (runtime === "chromium") continue;
  test(`promise callbacks take no virtual time in ${name}`, async () => {
    const script = `
      import { simulate } from "otterkeeper/testing";
      await simulate(async (cluster) => {
        const { clock } = await cluster.connect();
        const before = clock.now();
        for (let turn = 0; turn < 1000; turn++) await null;
        console.log(String(clock.now() - before));
      });`;
    assert.equal((await run(runtime, [save("turns.mjs", script)])).stdout.trim(), "0");
  });
  test(`the kit finds the missing fencing check in ${name}`, async () => {
    const packaged = readFileSync(join(app, "node_modules/otterkeeper/examples/fencing.mjs"), "utf8");
    for (const text of new Set([packaged, readOld("web/client/examples/fencing.mjs")])) {
      const example = save("fencing.mjs", text);
      await assert.rejects(run(runtime, [example]), /a deposit was lost/);
      await run(runtime, [example, "--fixed"]);
    }
  });
}

staged("a hidden tab keeps its lock, and stops in time on a silent network", async (stage) => {
  const seen = await handover(stage, "hidden", 6000, 15_000);
  assert.ok(seen.isHidden && seen.longestTick > 6000, `not throttled: ${JSON.stringify(seen)}`);
  assert.ok(seen.isFenced && seen.stopped > 0 && seen.stopped < seen.started, JSON.stringify(seen));
});

staged("a hung tab loses its lock", async (stage) => {
  const seen = await handover(stage, "hung", 4000, 0);
  assert.ok(
    seen.isFenced && seen.stopped < seen.started && seen.started < seen.longestTick,
    JSON.stringify(seen),
  );
});

staged(
  "a herd on a slow link stays connected, and its lock holder keeps the lock",
  async ({ addresses }) => {
    const { readTogether } = await import(join(app, "herd.mjs"));
    await readTogether(addresses.http[0]);
  },
  // That leaves room for four replies.
  { OTTERKEEPER_MEMORY_BYTES: "128MiB" },
);

test("it has strict types", async () => {
  const firsts = versions((from) => blocks(GUIDE, "js", from)[0]);
  const files = firsts.map((sample, index) => save(`first-${index}.ts`, sample));
  // As in Node's own declarations.
  save("process.d.ts", "declare const process: { env: Record<string, string | undefined> };");
  await run(node, [
    join(tool("TYPESCRIPT"), "bin/tsc"),
    ..."--strict --noEmit --module nodenext --target es2022".split(" "),
    ...["types.ts", ...files, "process.d.ts"],
  ]);
});

async function bundleForBrowser() {
  await run(tool("ESBUILD"), ["--bundle", "--format=esm", "--outfile=browser-bundle.mjs", "scenarios.mjs"]);
  return readFileSync(join(app, "browser-bundle.mjs"));
}

test("it bundles without setup", async () => {
  assert.match(String(await bundleForBrowser()), /WebAssembly/);
});

test("it stays within 150 kB", { skip: tool("IS_DRAFT") === "true" }, async () => {
  assert.ok(brotliCompressSync(await bundleForBrowser()).length <= 150_000);
});

staged("it works in Jest, in CommonJS with TypeScript, and bundled for Node", async (stage) => {
  const env = { SERVERS: stage.addresses.http.join() };
  await run(node, [join(tool("JEST"), "bin/jest.js"), "jest.test.cjs"], env);
  for (const module of ["commonjs", "node16"]) {
    const flags = `--strict --target es2022 --module ${module} common.cts`.split(" ");
    await run(node, [join(tool("TYPESCRIPT"), "bin/tsc"), ...flags]);
    await run(node, ["common.cjs"]);
  }
  const script = `
    import { connect } from "otterkeeper";
    connect({ servers: process.env.SERVERS }).then((client) => client.close());`;
  for (const [format, bundle] of Object.entries({ esm: "bundle.mjs", cjs: "bundle.cjs" })) {
    const flags = `--bundle --platform=node --format=${format} --outfile=${bundle}`.split(" ");
    await run(tool("ESBUILD"), [...flags, save("entry.mjs", script)]);
    for (const runtime of [node, tool("NEWEST_NODE")]) await run(runtime, [bundle], env);
  }
});

test("failures name their cause on the oldest and the newest Node", async () => {
  for (const runtime of [node, tool("NEWEST_NODE")])
    await run(runtime, ["failures.mjs", tool("BIN")]);
});

/** Runs a test on its own servers for each version of a sample. */
function stagedWith(samples, name, body, settings) {
  for (const [index, sample] of samples.entries()) {
    const title = index === 0 ? name : `${name}, as in the last release`;
    staged(title, (stage) => body(stage, sample), settings);
  }
}

const javascript = (from) => blocks("docs/javascript.md", "js", from);

stagedWith(
  // The master never ends, and has a test of its own.
  versions((from) => javascript(from).filter((sample) => !isMasterSample(sample))),
  "the manual's samples run",
  async (stage, samples) => {
    for (const [index, sample] of samples.entries()) {
      const whole = sample.includes("import ")
        ? sample
        : `import { connect } from "otterkeeper";
        const client = await connect({ servers: process.env.SERVERS });
        const save = async (what, { token }) => { if (!(token > 0n)) throw new Error("no token"); };
        ${sample}
        await client.close();`;
      await run(node, [save(`sample-${index}.mjs`, whole)], { SERVERS: stage.addresses.http.join() });
    }
  },
);

stagedWith(
  versions((from) => blocks("README.md", "js", from)[0]),
  "the README's lock runs",
  async ({ addresses }, sample) => {
    const file = save("readme.mjs", sample.replace("127.0.0.1:8080", addresses.http.join()));
    assert.match((await run(node, [file])).stdout, /fencing token \d+/);
  },
);

stagedWith(
  versions((from) => javascript(from).find((sample) => sample.includes("client.work("))),
  "the manual's worker survives a rate limit, quotas and a killed leader",
  async (stage, sample) => {
    const { QUEUE, underPressure } = await import(join(app, "pressure.mjs"));
    const command = (...words) =>
      run(tool("BIN"), [...words, "--server", stage.addresses.http[0]]);
    for (const [folder, count] of Object.entries({ entries: "11", taken: "9" })) {
      await command("create", "--parents", `${QUEUE}/${folder}`);
      await command("quota", "set", `${QUEUE}/${folder}`, "--hard-count", count);
    }
    const [worker] = sample.split("\n\n");
    const module = `export default (client, save) => { ${worker} return working; };`;
    await underPressure(stage, (await import(join(app, saveModule(module)))).default);
  },
  { OTTERKEEPER_CONFIG: secure, OTTERKEEPER_REQUESTS_PER_SECOND: "40" },
);

describe("workers that wait for a session to expire", { concurrency: true }, () => {
  stagedWith(
    versions((from) => javascript(from).find(isMasterSample)),
    "only the manual's master works, through a killed leader and a frozen master",
    async (stage, sample) => {
      const { failOver } = await import(join(app, "masters.mjs"));
      assert.ok(sample.trim().split("\n").length <= 10);
      await failOver(stage, sample, (program) => start(node, [saveModule(program)], {}, "ignore"));
    },
  );

  staged("a job that blocks the event loop is finished, or reported if it goes back", async (stage) => {
    await run(node, ["blocking.mjs", stage.addresses.http.join(), tool("BIN")]);
  });
});

for (const [language, program] of [
  ["js", node],
  ["python", tool("PYTHON")],
  ["rust", tool("SAMPLE")],
]) {
  const samples = versions((from) => blocks(GUIDE, language, from)[0]);
  stagedWith(
    // tests/released/programs.rs compiles and runs the last release's Rust.
    language === "rust" ? samples.slice(0, 1) : samples,
    `the first lock in ${language} survives a killed leader`,
    async ({ addresses, dev }, sample) => {
      if (language === "rust")
        assert.ok(read("native/client/examples/getting_started.rs").endsWith(sample));
      const file = save(
        `lock.${language}`,
        sample.replace(/127.0.0.1:2181[^"]*/, addresses.zk.join()),
      );
      const { lines, exited } = start(program, [file], { OTTERKEEPER_SERVER: addresses.http.join() });
      const tokens = [];
      for await (const line of lines) {
        if (tokens.push(/token (\d+)$/.exec(line)[1]) === 2) await dev("kill", "leader");
      }
      assert.deepEqual([await exited, tokens.length, new Set(tokens).size], [0, 10, 1]);
    },
  );
}

test("the pytest fixture has at most 15 lines, and expires a session", async () => {
  for (const [fixture, sample] of versions((from) => blocks(GUIDE, "python", from).slice(1))) {
    assert.ok(fixture.trim().split("\n").length <= 15);
    save("conftest.py", fixture);
    await run(tool("PYTHON"), ["-m", "pytest", save("test_expiry.py", sample)], {
      PATH: dirname(tool("BIN")),
    });
  }
});
