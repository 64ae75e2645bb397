// The clock and the sockets under a client. `otterkeeper/testing` replaces them.

import { integer, signalOf } from "./messages.js";
import { socketClass } from "./node.js";
import type { OwnBytes, TimeoutClock } from "./types.js";
import { abortable } from "./waiting.js";

export interface Socket {
  send(frame: Uint8Array): void;
  close(): void;
}

export interface SocketListener {
  message(message: Uint8Array | string): void;
  closed(reason: string, code?: number): void;
}

export interface Runtime {
  now(): number;
  /** Starts a timer, and returns a function that cancels it. */
  after(ms: number, callback: () => void): () => void;
  /** Unlike a timer, it does not keep the process alive. */
  timeout(ms: number): AbortSignal;
  seed(): bigint;
  open(url: string, listener: SocketListener): Socket;
}

/** What the client needs of a WebSocket. The platform's class and that of `ws` both have it. */
export interface WebSocketLike {
  binaryType: string;
  send(frame: OwnBytes): void;
  close(): void;
}

/** `setTimeout` fires at once beyond this. */
const LONGEST_TIMER = 2 ** 31 - 1;

export function clockOf(runtime: Runtime): TimeoutClock {
  return {
    now: () => runtime.now(),
    timeout: (ms) => runtime.timeout(integer("a timeout", Math.ceil(ms), 0)),
    async sleep(ms, options) {
      const signal = signalOf(options);
      if (!(ms >= 0)) throw new RangeError("a duration must be 0 or more milliseconds");
      do {
        let cancel = (): void => {};
        const slept = new Promise<void>(
          (resolve) => (cancel = runtime.after(Math.min(ms, LONGEST_TIMER), resolve)),
        );
        await abortable(slept, signal).finally(cancel);
        ms -= LONGEST_TIMER;
      } while (ms > 0);
    },
  };
}

/** A smaller difference between the two clocks is rounding, which must not add up. */
const CLOCK_JITTER = 150;

/** `performance.now()` may stop while the machine sleeps, and `Date.now()` can be set back. */
function steadyClock(): () => number {
  let gap = Date.now() - performance.now();
  let offset = gap;
  return () => {
    const steady = performance.now();
    const jump = Date.now() - steady - gap;
    if (Math.abs(jump) > CLOCK_JITTER) {
      gap += jump;
      offset += Math.max(jump, 0);
    }
    return steady + offset;
  };
}

export async function realRuntime(
  create?: (url: string) => WebSocketLike,
  ca?: unknown,
): Promise<Runtime> {
  const Platform = await socketClass();
  if (ca !== undefined) {
    if (create || Platform === globalThis.WebSocket)
      throw new TypeError("ca works only in Node, and not together with webSocket");
    if ([ca].flat().some((pem) => !ArrayBuffer.isView(pem) && !String(pem).includes("-----BEGIN")))
      throw new TypeError("ca must be the contents of a PEM file");
    // `ws` takes TLS options where the standard has the protocols.
    create = (url) => new Platform(url, { ca } as never);
  }
  return {
    now: steadyClock(),
    after(ms, callback) {
      const timer = setTimeout(callback, ms);
      return () => clearTimeout(timer);
    },
    timeout: (ms) => AbortSignal.timeout(ms),
    seed: () => crypto.getRandomValues(new BigUint64Array(1))[0]!,
    open: (url, listener) =>
      adapt(create ? (create(url) as WebSocket) : new Platform(url), listener),
  };
}

/** Frames per system call. The server starts on these while the rest of a burst is encoded. */
const BATCH = 32;

interface Tcp {
  writableCorked: number;
  cork(): void;
  uncork(): void;
}

interface Refusal {
  statusCode: number;
  on(event: "data" | "end" | "error", listener: (body?: unknown) => void): void;
}

/** What `ws` adds. */
interface Extras {
  on?(event: "upgrade", listener: (response: { socket?: Tcp }) => void): void;
  on?(event: "unexpected-response", listener: (request: unknown, response: Refusal) => void): void;
  terminate?(): void;
}

function adapt(socket: WebSocket & Extras, listener: SocketListener): Socket {
  if (typeof socket?.send !== "function") throw new TypeError("webSocket must return a WebSocket");
  const early: Uint8Array[] = [];
  let tcp: Tcp | undefined;
  let isOpen = false;
  let batched = 0;
  // `ws` would copy each message to make an ArrayBuffer of it.
  if ((socket as WebSocketLike).binaryType !== "nodebuffer") socket.binaryType = "arraybuffer";
  socket.on?.("upgrade", (response) => (tcp = response.socket));
  socket.on?.("unexpected-response", (_, response) => {
    const explain = (body: unknown = ""): void =>
      listener.closed(`HTTP ${response.statusCode} ${body}`.trim().slice(0, 400));
    for (const event of ["data", "end", "error"] as const) response.on(event, explain);
  });
  socket.onopen = () => {
    isOpen = true;
    for (const frame of early.splice(0)) socket.send(frame);
  };
  socket.onmessage = ({ data }) =>
    listener.message(
      typeof data === "string" || data instanceof Uint8Array ? data : new Uint8Array(data),
    );
  // Browsers give no reason, not even an HTTP status.
  socket.onerror = (event) =>
    listener.closed(
      (event as ErrorEvent).message ||
        (isOpen ? "the connection broke" : "it is down, or --allowed-origins lacks this page"),
    );
  socket.onclose = ({ reason, code }) => listener.closed(reason || "the connection broke", code);
  return {
    send(frame) {
      // Requests that are made together share one system call.
      if (tcp?.writableCorked === 0) {
        batched = 0;
        tcp.cork();
        // Fake timers replace `queueMicrotask`.
        void Promise.resolve().then(() => tcp?.uncork());
      }
      if (isOpen) socket.send(frame);
      else early.push(frame);
      if (++batched === BATCH) tcp?.uncork();
    },
    // On a silent network, a closing handshake would keep the process alive.
    close: () => (socket.terminate ? socket.terminate() : socket.close()),
  };
}
