// An application with the package installed, real servers behind faulty links, and a browser.

import { execFile } from "node:child_process";
import { EventEmitter, once } from "node:events";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import net from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

import { environment, launch } from "../javascript/process.mjs";
import { startDev } from "../javascript/servers.mjs";

export const tool = (name) => process.env[`OTTERKEEPER_${name}`];
export const app = mkdtempSync(join(tmpdir(), "otterkeeper-app-"));
process.on("exit", () => rmSync(app, { recursive: true, force: true, maxRetries: 5 }));

export function run(program, args, env) {
  return promisify(execFile)(program, args, {
    cwd: app,
    env: { ...environment, ...env },
    timeout: 300_000,
  });
}

export const start = (program, args, env, stderr) => launch(program, args, { cwd: app, env, stderr });

export async function install(...more) {
  writeFileSync(join(app, "package.json"), '{"type": "module"}');
  await run("npm", [
    "install",
    "--no-audit",
    "--no-fund",
    "--ignore-scripts",
    tool("TARBALL"),
    ...more,
  ]);
  cpSync(new URL("app", import.meta.url), app, { recursive: true });
}

async function listen(server) {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `127.0.0.1:${server.address().port}`;
}

/** A proxy that drops everything while the link is silent, or breaks after its budget of bytes. */
function proxy(target, link) {
  return listen(
    net.createServer((near) => {
      const far = net.connect(target.split(":")[1], "127.0.0.1");
      let isDead = false;
      for (const [from, to] of [
        [near, far],
        [far, near],
      ]) {
        from
          .unref()
          .setNoDelay()
          .on("error", () => {});
        from.on("close", () => link.isSilent || to.end());
        from.on("data", (bytes) => {
          isDead ||= link.isSilent;
          if (isDead) return;
          if (from === near || (link.budget -= bytes.length) >= 0) return to.write(bytes);
          to.end(bytes.subarray(0, link.budget));
          [link.budget, isDead] = [Infinity, true];
          link.cuts++;
        });
      }
    }),
  );
}

const KAZOO = `
import os, sys
from secured import kazoo
client = kazoo(sys.argv[1], sasl_options=None, auth_data=[("digest", os.environ["KAZOO_LOGIN"])])
client.start()
lock = client.Lock(sys.argv[2])
with lock:
    print(client.exists(f"{lock.path}/{lock.node}").czxid, flush=True)
    sys.stdin.read()
client.stop()`;

const KAZOO_ENV = {
  PYTHONPATH: fileURLToPath(new URL("../python", import.meta.url)),
  PYTHONDONTWRITEBYTECODE: "1",
  KAZOO_AUTHORITY: join(app, "tls/authority.pem"),
  KAZOO_LOGIN: "beaver:dam",
};

/** Writes the settings file with which kazoo can use TLS, and returns its path. */
export async function secureSettings() {
  await run(tool("BIN"), ["certificate", "authority", "tls"]);
  await run(tool("BIN"), ["certificate", "issue", "tls", "server", "127.0.0.1"]);
  const file = join(app, "secure.toml");
  writeFileSync(
    file,
    `tls-cert = '${app}/tls/server.pem'
     tls-key = '${app}/tls/server-key.pem'
     tls-ca = '${KAZOO_ENV.KAZOO_AUTHORITY}'
     allow-plain = ['clients']`,
  );
  return file;
}

const PAGE = `<!doctype html>
<script type="importmap">{"imports": {"otterkeeper": "/node_modules/otterkeeper/dist/index.js"}}</script>
<script type="module">
  import { main } from "/scenarios.mjs";
  main(location.origin, location.hash.slice(1));
</script>`;

/** Three servers, and a web server with the application and the controls that scenarios call. */
export async function stage(settings = {}) {
  const link = { isSilent: false, budget: Infinity, cuts: 0 };
  const said = new EventEmitter();
  const served = new Set();
  let kazoo;
  const controls = {
    servers: () => ({ direct: addresses.http, faulty }),
    dev: (...words) => run(tool("BIN"), ["dev", ...words, "--supervisor", addresses.supervisor]),
    link: (change) => Object.assign(link, change),
    kazooLocks: (path) =>
      (kazoo = start(tool("PYTHON"), ["-c", KAZOO, addresses.zk.join(), path], KAZOO_ENV)).line(),
    kazooReleases: () => (kazoo.child.stdin.end(), kazoo.exited),
    say: (name, value) => said.emit(name, value),
  };
  const site = http.createServer(async (request, response) => {
    const name = request.url.slice(1);
    served.add(name);
    if (name in controls)
      return response.end(JSON.stringify(await controls[name](...(await json(request)))));
    if (!existsSync(join(app, name))) return response.writeHead(404).end();
    response.setHeader("Content-Type", name ? "text/javascript" : "text/html");
    response.end(name ? readFileSync(join(app, name)) : PAGE);
  });
  const origin = `http://${await listen(site)}`;
  const flags = ["--http=127.0.0.1:0", "--zk=127.0.0.1:0", "--allowed-origins", origin];
  const dev = startDev(flags, settings);
  const addresses = JSON.parse(await dev.line());
  const faulty = await Promise.all(addresses.http.map((server) => proxy(server, link)));
  const running = [dev];

  return {
    ...controls,
    addresses,
    served,
    hears: async (name) => (await once(said, name, { signal: AbortSignal.timeout(150_000) }))[0],
    /** Starts a scenario in "chromium", or in the runtime at a path. */
    launch(runtime, scenario) {
      const code = `import { main } from "./scenarios.mjs"; await main("${origin}", ${JSON.stringify(scenario)});`;
      writeFileSync(join(app, "main.mjs"), code);
      const flags = runtime.endsWith("deno") ? ["run", "--allow-net=127.0.0.1"] : [];
      running.push(
        runtime === "chromium"
          ? browser(`${origin}/#${scenario}`)
          : start(runtime, [...flags, "main.mjs"]),
      );
      return running.at(-1);
    },
    async stop() {
      await Promise.all([...running, kazoo].map((it) => it?.stop()));
      site.closeAllConnections();
    },
  };
}

/** Chromium without a driver, because drivers keep pages visible and turn off timer throttling. */
function browser(url) {
  const profile = mkdtempSync(join(app, "profile-"));
  const flags =
    `--headless --no-sandbox --disable-gpu --disable-quic --no-first-run --no-proxy-server --disable-sync
    --disable-background-networking --disable-component-update --remote-debugging-port=0
    --enable-features=IntensiveWakeUpThrottling:grace_period_seconds/1`.split(/\s+/);
  const offline = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1";
  return {
    ...start(
      tool("CHROMIUM"),
      [...flags, offline, `--user-data-dir=${profile}`, url],
      {},
      "ignore",
    ),
    async hide() {
      const [port] = readFileSync(join(profile, "DevToolsActivePort"), "utf8").split("\n");
      await fetch(`http://127.0.0.1:${port}/json/new?about:blank`, { method: "PUT" });
    },
  };
}

/**
 * A holder in "node" or a "hidden" tab loses its network, or its tab is "hung". Returns how many
 * milliseconds later its lock stopped being certain, and the next holder started.
 */
export async function handover(stage, kind, timeout, calm) {
  const { connect } = await import(join(app, "node_modules/otterkeeper/dist/index.js"));
  const holds = stage.hears("holds");
  const holder = stage.launch(kind === "node" ? process.execPath : "chromium", `holder,${timeout}`);
  const oldToken = BigInt(await holds);
  const next = await connect({ servers: stage.addresses.http });
  try {
    const stops = stage.hears("stops");
    const starts = next.lock("/handover", ({ token }) => ({ token, at: Date.now() }));
    if (kind === "hidden") await holder.hide();
    await sleep(calm);
    const fault = Date.now();
    if (kind === "hung") await next.create("/hang", "", { mode: "ephemeral" });
    else stage.link({ isSilent: true });
    const [old, { token, at }] = await Promise.all([stops, starts]);
    return {
      ...old,
      stopped: old.stopped - fault,
      started: at - fault,
      isFenced: token > oldToken,
    };
  } finally {
    stage.link({ isSilent: false });
    await Promise.all([next.close(), holder.stop()]);
  }
}
