// Child processes of the browser tests and of the npm package's tests.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";

// The harness's own variables would change a server's settings.
const inherited = Object.entries(process.env).filter(
  ([name]) => !/^(OTTERKEEPER_|NODE_TEST)/.test(name),
);
export const environment = {
  ...Object.fromEntries(inherited),
  DENO_NO_UPDATE_CHECK: "1",
  DO_NOT_TRACK: "1",
};

/** Starts a program, whose output is read line by line. It is stopped after 15 minutes. */
export function launch(program, args, { cwd, env, stderr = "inherit" } = {}) {
  const child = spawn(program, args, {
    cwd,
    env: { ...environment, ...env },
    stdio: ["pipe", "pipe", stderr],
    timeout: 900_000,
  });
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const exited = once(child, "exit").then(([code]) => code);
  return {
    child,
    lines,
    exited,
    line: async () => (await lines.next()).value,
    stop: (signal) => (child.kill(signal), exited),
  };
}
