// A cluster of three real servers for the browser tests.
import { execFileSync, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { until } from "./tab.mjs";

const program = process.env.OTTERKEEPER_BIN;

export const HEARTBEAT_MS = 40;

/** Leases a block of 100 ports by listening on its first, as `tests/src/process/ports.rs` does. */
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

/** Starts the servers, and waits until all of them serve. `settings` are further options for each of them. */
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
    const others = ids.includes(id) ? peers : ["--join"];
    const child = spawn(program, ["serve", ...own, "--zk-listen", `127.0.0.1:${free[id + 3]}`, ...others, ...settings], { stdio: "ignore" });
    running.set(id, child);
    const status = () => fetch(`http://${address(id)}/readyz`).then((answer) => answer.status, String);
    await until(status, (status) => (ids.includes(id) ? status === 200 : Number.isInteger(status)));
  };
  /** Ends a server at once, as a crash would. */
  const kill = (id) => {
    const child = running.get(id);
    running.delete(id);
    const gone = new Promise((done) => child.once("exit", done));
    child.kill("SIGKILL");
    return gone;
  };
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
  return { address, home: (id) => `http://${address(id)}/`, start, kill, ask, run, leads, end };
}
