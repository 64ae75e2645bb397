// What the package uses of Node. Bundlers for browsers must not see any import of it.

interface Process {
  versions?: { node?: string };
  execPath: string;
  getBuiltinModule?: {
    (name: "node:module"): { createRequire(path: string): unknown };
    (name: "node:timers"): { setImmediate(callback: (value?: unknown) => void): void };
  };
  getActiveResourcesInfo?(): string[];
}

declare const require: { (name: string): unknown; resolve?: unknown } | undefined;

const globals = globalThis as { process?: Process; require?: unknown };
export const process = globals.process;
export const isNode = !!process?.versions?.node && !("Deno" in globals || "Bun" in globals);

/** Node's own class gives no reason for a failure, and cannot hang up on a silent server. */
export async function socketClass(): Promise<typeof WebSocket> {
  if (!isNode && globalThis.WebSocket) return globalThis.WebSocket;
  // In an ES module, esbuild replaces `require` with a stub that defers to a global one.
  const isStub = typeof require === "function" && typeof require.resolve !== "function";
  const lends = isStub && !("require" in globals);
  if (lends)
    globals.require = process?.getBuiltinModule?.("node:module").createRequire(process.execPath);
  try {
    // Under jsdom, `ws` resolves to an empty stand-in for browsers.
    return (await import("ws")).WebSocket ?? globalThis.WebSocket;
  } finally {
    if (lends) delete globals.require;
  }
}
