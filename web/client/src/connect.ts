// Opens a client.

import { Client } from "./client.js";
import { ConnectionError } from "./errors.js";
import { INHERITED, fromAcl, integer, known } from "./messages.js";
import { type Runtime, type WebSocketLike, realRuntime } from "./runtime.js";
import { Session } from "./session.js";
import type { Acl, Credentials } from "./types.js";
import { abortable } from "./waiting.js";
import { Engine, load } from "./wasm/engine.js";

export interface ConnectOptions {
  /** Cancels the call. Once it has resolved, only `close()` ends the client. */
  signal?: AbortSignal;
  /**
   * The servers' HTTP ports, each as `HOST:PORT` or a URL. A string may list several, with commas.
   */
  servers: string | string[];
  /** 10,000 ms by default. The servers clamp it to their range. */
  sessionTimeout?: number;
  /** How long `connect` keeps trying: 8,000 ms by default. */
  connectTimeout?: number;
  /**
   * How long a read or write waits, over all retries: 15,000 ms by default. Recipes have no limit.
   */
  requestTimeout?: number;
  /**
   * Longer writes are refused unsent: 2 MiB by default. Raise it with the servers' `request-bytes`.
   */
  requestBytes?: number;
  auth?: Credentials;
  /** The ACL of all znodes that this client creates, unless a call names its own. */
  acl?: Acl[];
  /** In Node: connects with TLS, and trusts only these PEM certificates. */
  ca?: string | Uint8Array | (string | Uint8Array)[];
  /** Creates the WebSockets, for example with a client certificate. */
  webSocket?: (url: string) => WebSocketLike;
  /** @internal */
  runtime?: Runtime;
}

const OPTIONS =
  "servers sessionTimeout connectTimeout requestTimeout requestBytes auth acl ca webSocket signal runtime";

function toUrl(server: string, hasCa: boolean): string {
  const scheme = server.includes("://") ? "" : hasCa ? "wss://" : "ws://";
  const url = new URL((scheme + server).replace(/^http/, "ws"));
  if (hasCa && url.protocol === "ws:") throw new TypeError("with ca, a server's URL must be wss");
  if (!/^wss?:$/.test(url.protocol) || url.username || url.search)
    throw new TypeError(
      "a server must be HOST:PORT, or a ws(s) URL without credentials or a query",
    );
  return url.origin + url.pathname.replace(/(\/ws)?\/?$/, "/ws");
}

/** Connects to one of the servers, and opens a session. */
export async function connect(options: ConnectOptions): Promise<Client> {
  const {
    servers = [],
    sessionTimeout = 10_000,
    connectTimeout = 8000,
    requestTimeout = 15_000,
    requestBytes = 2 << 20,
    auth,
    acl,
    ca,
    signal,
  } = known(options, OPTIONS);
  for (const [name, value] of Object.entries({
    sessionTimeout,
    connectTimeout,
    requestTimeout,
    requestBytes,
  }))
    integer(name, value, 1);
  const urls = String(servers)
    .split(/[\s,]+/)
    .filter(Boolean)
    .map((server) => toUrl(server, ca !== undefined));
  if (urls.length === 0) throw new TypeError("servers must name at least one server");

  await load();
  const runtime = options.runtime ?? (await realRuntime(options.webSocket, ca));
  const engine = new Engine(
    urls.length,
    sessionTimeout,
    requestBytes,
    runtime.seed(),
    acl?.map(fromAcl),
  );
  const session = new Session(engine, runtime, urls, requestTimeout);
  const client = new Client(session, acl ?? INHERITED);
  try {
    await abortable(attach(session, connectTimeout), signal);
    if (auth) await client.authenticate(auth, { signal });
    return client;
  } catch (error) {
    await session.close(0);
    throw error;
  }
}

function attach(session: Session, limit: number): Promise<void> {
  const reasons = new Map(session.servers.map((server) => [server, "no answer"]));
  return new Promise((resolve, reject) => {
    const cancel = session.runtime.after(limit, () => {
      const list = [...reasons].map((entry) => entry.join(": ")).join("; ");
      reject(new ConnectionError("UNREACHABLE", `no server opened a session (${list})`));
    });
    const stop = session.listen((notice) => {
      if (notice.type === "disconnected") return void reasons.set(notice.server, notice.reason);
      cancel();
      stop();
      if (notice.type === "closed") reject(notice.error);
      else resolve();
    });
    session.wake();
  });
}
