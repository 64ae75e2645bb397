// Real servers for the browser tests and the npm package's tests.
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";

import { launch } from "./process.mjs";
import { until } from "./wait.mjs";

const program = process.env.OTTERKEEPER_BIN;

export const HEARTBEAT_MS = 40;
/** A busy machine can stall a server for longer than the default timeout, and so cause an election. */
const CALM_TIMERS = { OTTERKEEPER_ELECTION_MIN_MS: "1500", OTTERKEEPER_ELECTION_SPREAD_MS: "500" };

/** The token of servers that have no `--admin-token`. It exists once one has started. */
export function localToken() {
  const state = process.env.XDG_STATE_HOME ?? join(homedir(), ".local/state");
  return readFileSync(join(state, "otterkeeper/local-token"), "utf8").trim();
}

/** Leases a block of 100 ports by listening on its first, as `tests/rig/ports.rs` does. */
export async function lease(count) {
  const listen = (port) => new Promise((done) => {
    const server = createServer().once("error", () => done(undefined)).listen(port, "127.0.0.1", () => done(server));
  });
  const close = (server) => server && new Promise((closed) => server.close(closed));
  for (let first = 10_000; first < 28_000; first += 100) {
    const ports = Array.from({ length: count }, (_, index) => first + 1 + index);
    const held = await listen(first);
    if (!held) continue;
    const probes = await Promise.all(ports.map(listen));
    await Promise.all(probes.map(close));
    if (probes.every(Boolean)) return { ports, release: () => close(held) };
    await close(held);
  }
  throw new Error("no block of ports is free");
}

/** Starts `otterkeeper dev`. Once its nodes serve, it prints their addresses as a line of JSON. */
export function startDev(flags, env) {
  return launch(program, ["dev", "--json", ...flags], { env: { OTTERKEEPER_LOG_LEVEL: "error", ...env } });
}

/** Starts three servers, and waits until all of them serve. `settings` are further options for each of them. */
export async function cluster(settings = []) {
  const { ports: free, release } = await lease(8);
  const folder = mkdtempSync(join(tmpdir(), "otterkeeper-page-"));
  const ids = [1, 2, 3];
  const address = (id) => `127.0.0.1:${free[id - 1]}`;
  const peers = ids.flatMap((id) => ["--peer", `${id}=ws://${address(id)}`]);
  const running = new Map();
  /** Starts a server, and waits until it serves. A fourth one only listens until it is added. */
  const start = async (id) => {
    // Not the usual time, so that a rehearsal shows that it takes this one over.
    const own = ["--heartbeat-ms", String(HEARTBEAT_MS), "--id", String(id), "--data", join(folder, String(id)), "--listen", address(id)];
    const others = ids.includes(id) ? peers : [...peers, "--join"];
    const child = launch(program, ["serve", ...own, "--zk-listen", `127.0.0.1:${free[id + 3]}`, ...others, ...settings], { stderr: "ignore", env: CALM_TIMERS });
    running.set(id, child);
    const status = () => fetch(`http://${address(id)}/readyz`).then((answer) => answer.status, String);
    await until(status, (status) => (ids.includes(id) ? status === 200 : Number.isInteger(status)));
  };
  /** Ends a server at once, as a crash would. */
  const kill = (id) => {
    const child = running.get(id);
    running.delete(id);
    return child.stop("SIGKILL");
  };
  /** Sends a server a signal, such as SIGSTOP. */
  const signal = (id, name) => process.kill(running.get(id).child.pid, name);
  const zk = (id) => `127.0.0.1:${free[id + 3]}`;
  const ask = (id, path, options) => fetch(`http://${address(id)}/api/v1/${path}`, options);
  const leads = async (among = ids) => {
    const leader = (id) => ask(id, "leader").then((answer) => answer.json()).catch(String);
    const answers = await until(() => Promise.all(among.map(leader)), (answers) => answers.some((answer) => answer.id));
    return answers.find((answer) => answer.id).id;
  };
  /** Runs a command against the first server. */
  const run = (...command) => execFileSync(program, [...command, "--server", address(1)]);
  const end = async () => {
    await Promise.all([...running.keys()].map(kill));
    rmSync(folder, { recursive: true, force: true });
    await release();
  };
  await Promise.all(ids.map(start)).catch(async (error) => {
    await end();
    throw error;
  });
  return { address, zk, home: (id) => `http://${address(id)}/`, start, kill, signal, ask, run, leads, end };
}
