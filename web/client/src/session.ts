// Drives the engine: gives it the time and what arrives, and carries out what it reports.

import { ConnectionError, OutcomeUnknownError, RequestError, traced } from "./errors.js";
import { type Response, type Update, toError } from "./messages.js";
import type { Runtime, Socket } from "./runtime.js";
import type { SessionEvent } from "./types.js";
import { type Stream, abortable } from "./waiting.js";
import { type Engine, type Report, checkPath } from "./wasm/engine.js";

/** Timers stand still while the machine sleeps, so the clock is read at least this often. */
const LONGEST_WAIT = 1000;
const HEARTBEAT = '{"heartbeat":true}';
const SOCKET_OPTIONS = "causes&heartbeat&early_pongs&parts&reply_cache&level";
const MESSAGE_TOO_BIG = 1009;
/** A server would hang up on a much longer one. */
const LONGEST_PATH = 1 << 20;

export type Notice = SessionEvent | { type: "closed"; error: Error; hasFailed: boolean };

export type Listener = (update: Update) => void;

interface Call {
  /** The ID by which the engine takes it back. */
  ticket: number;
  /** The path of each operation. */
  paths: string[];
  deadline: number;
  resolve(response: Response): void;
  reject(error: unknown): void;
}

export function requirePath(path: string): void {
  if (typeof path !== "string") throw new TypeError("a path must be a string");
  if (path.length > LONGEST_PATH)
    throw new RangeError(`a path may have ${LONGEST_PATH} characters`);
  const why = checkPath(path);
  if (why) throw new RequestError("BAD_ARGUMENTS", `not a valid path: ${why}`, path);
}

export class Session {
  id = 0n;
  closed?: Error;
  /** How often the client has lost its connection, or a request has timed out. */
  outages = 0;
  /** The callbacks that run under a lock or another hold. */
  readonly working = new Set<Promise<unknown>>();
  #engine: Engine;
  #start: number;
  #socket?: Socket;
  #server = "";
  /** The server's explanation of its next frame, or why the socket closed. */
  #cause?: string;
  #timer?: { at: number; cancel(): void };
  #wasCertain = false;
  #isFreed = false;
  #hasConnected = false;
  #lastId = 0;
  #calls = new Map<number, Call>();
  #recipes = new Map<number, Listener>();
  #listeners = new Set<(notice: Notice) => void>();
  #batches: Report[][] = [];

  constructor(
    engine: Engine,
    readonly runtime: Runtime,
    readonly servers: string[],
    readonly requestTimeout: number,
  ) {
    this.#engine = engine;
    this.#start = runtime.now();
  }

  #now(): number {
    return this.runtime.now() - this.#start;
  }

  /** Whether nothing is sent or reported any more. */
  get isFreed(): boolean {
    return this.#isFreed;
  }

  /** Makes `close()` wait for a write that takes several requests, within its time limit. */
  finishBeforeClose(write: Promise<unknown>): void {
    const end = (): boolean => this.working.delete(write);
    this.working.add(write);
    write.then(end, end);
  }

  isCertain(): boolean {
    return !this.closed && this.#now() < this.#engine.certainUntil();
  }

  /** Returns a function that stops listening. */
  listen(listener: (notice: Notice) => void): () => void {
    if (this.closed) throw this.closed;
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** The engine sends calls in order, as earlier ones are answered. */
  call(request: unknown, paths: string[], signal?: AbortSignal): Promise<Response> {
    let id = 0;
    const reply = new Promise<Response>((resolve, reject) => {
      if (this.closed) throw this.closed;
      signal?.throwIfAborted();
      id = this.#send(request, { paths, resolve, reject }, this.requestTimeout);
    });
    if (!signal) return traced(reply);
    return abortable(traced(reply), signal).finally(() => this.#withdraw(id));
  }

  #send(request: unknown, call: Omit<Call, "ticket" | "deadline">, limit: number): number {
    const id = ++this.#lastId;
    const deadline = this.#now() + limit;
    if (this.#isFreed) call.reject(this.closed);
    this.run((engine) => this.#calls.set(id, { ...call, deadline, ticket: engine.call(id, request) }));
    return id;
  }

  /** Stops waiting for a call. Returns whether it was still unsent, which it then stays. */
  #withdraw(id: number): boolean {
    const call = this.#calls.get(id);
    return !!call && this.#calls.delete(id) && this.#engine.withdraw(call.ticket);
  }

  /** Ends a stream with the client: normally after `close()`, and otherwise with the reason. */
  bind<T>(stream: Stream<T>): void {
    stream.onEnd(
      this.listen((notice) => {
        if (notice.type !== "closed") return;
        if (notice.hasFailed) stream.fail(notice.error);
        else stream.close();
      }),
    );
  }

  /** Starts something in the engine under a new ID, whose updates go to `listener`. */
  register(begin: (engine: Engine, id: number) => void, listener: Listener): number {
    const id = ++this.#lastId;
    this.run((engine) => {
      begin(engine, id);
      this.#recipes.set(id, listener);
    });
    return id;
  }

  /** Starts a recipe. Returns a function that stops it. */
  start(path: string, spec: unknown, listener: Listener): () => void {
    requirePath(path);
    const id = this.register((engine, id) => engine.start(id, path, spec), listener);
    return () => this.run((engine) => engine.stop(id));
  }

  /** Tells everyone that the client is closing, so that holders stop before the session ends. */
  #shutDown(error: Error, hasFailed: boolean): void {
    if (this.closed) return;
    this.closed = error;
    this.#notify({ type: "closed", error, hasFailed });
  }

  /** Closes the session once all holders have stopped, or leaves it to expire after `limit`. */
  async close(limit: number, failure?: string): Promise<void> {
    const why = failure ?? "the client is closed";
    const isAlive = this.isCertain();
    this.#shutDown(new ConnectionError("CLOSED", why), failure !== undefined);
    await new Promise<void>((done) => {
      if (!isAlive || limit === 0) return done();
      const cancel = this.runtime.after(limit, done);
      const end = (): void => {
        cancel();
        done();
      };
      void Promise.allSettled(this.working).then(() =>
        this.#send("Close", { paths: [], resolve: end, reject: end }, Infinity),
      );
    });
    if (this.#isFreed) return;
    this.#isFreed = true;
    this.id = 0n;
    this.#hangUp();
    this.#timer?.cancel();
    for (const [id, call] of this.#calls)
      call.reject(this.#withdraw(id) ? this.closed : new OutcomeUnknownError(`no reply: ${why}`));
    this.#engine.free();
    for (const listener of this.#recipes.values()) listener({ type: "ended" });
  }

  run(input: (engine: Engine) => void): void {
    if (this.#isFreed) return;
    const now = this.#now();
    this.#engine.setTime(now);
    input(this.#engine);
    // A listener can call back into the client, and its frames must not overtake earlier ones.
    if (this.#batches.push(this.#engine.reports()) > 1) return;
    for (const batch of this.#batches) {
      for (const report of batch) this.#carryOut(report);
      this.#compareCertainty(now);
    }
    this.#batches.length = 0;
    const at = Math.min(this.#engine.deadline(), now + LONGEST_WAIT);
    if (!this.#timer || at < this.#timer.at) {
      this.#timer?.cancel();
      this.#timer = {
        at,
        cancel: this.runtime.after(Math.max(1, Math.ceil(at - now)), () => this.wake()),
      };
    }
  }

  wake(): void {
    this.#stopTimer();
    const now = this.#now();
    for (const [id, call] of this.#calls) {
      if (call.deadline > now) break;
      this.outages++;
      const within = `within ${this.requestTimeout} ms`;
      call.reject(
        this.#withdraw(id)
          ? new ConnectionError("NOT_SENT", `the request could not be sent ${within}`)
          : new OutcomeUnknownError(`no reply ${within}`),
      );
    }
    this.run((engine) => engine.wake());
  }

  /**
   * The next `run` starts a new timer. Hidden tabs delay it far less if a socket has started it.
   */
  #stopTimer(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #compareCertainty(now: number): void {
    if (this.#wasCertain === now < this.#engine.certainUntil()) return;
    this.#wasCertain = !this.#wasCertain;
    this.#notify({ type: this.#wasCertain ? "resumed" : "suspended" });
  }

  #notify(notice: Notice): void {
    for (const listener of [...this.#listeners]) listener(notice);
  }

  #carryOut(report: Report): void {
    switch (report.type) {
      case "open":
        return this.#open(this.servers[report.server]!);
      case "send":
        return this.#socket?.send(report.frame);
      case "close":
        return this.#hangUp();
      case "fatal":
        return void this.close(0, report.reason);
      case "done":
      case "failed": {
        const call = this.#calls.get(report.id);
        this.#calls.delete(report.id);
        if (report.type === "done") return call?.resolve(report.response);
        report.error.message = this.#cause ?? report.error.message;
        return call?.reject(toError(report.error, call.paths[report.error.index ?? 0] ?? ""));
      }
      case "recipe":
        if (report.update.type === "failed" && this.#cause)
          report.update.error.message = this.#cause;
        this.#recipes.get(report.id)?.(report.update);
        if (report.update.type === "ended") this.#recipes.delete(report.id);
        return;
      case "connected":
        // A new session does not resume the previous one.
        this.#wasCertain ||= this.id !== report.session;
        this.id = report.session;
        this.#hasConnected = true;
        return this.#notify({ ...report, server: this.#server });
      case "disconnected": {
        this.outages++;
        this.#hangUp();
        this.#stopTimer();
        const reason =
          this.#cause ?? (report.reason ? `the server hung up (${report.reason})` : "no answer");
        return this.#notify({ type: "disconnected", server: this.#server, reason });
      }
      case "expired":
        this.id = 0n;
        return this.#notify({ type: "expired" });
    }
  }

  #hangUp(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    socket?.close();
  }

  #open(server: string): void {
    const receive = (frame: Uint8Array): void => {
      this.run((engine) => engine.receive(frame));
      this.#cause = undefined;
    };
    this.#server = server;
    try {
      const socket = this.runtime.open(`${server}?${SOCKET_OPTIONS}`, {
        message: (message) => {
          if (socket !== this.#socket) return;
          if (typeof message !== "string") receive(message);
          else if (message !== HEARTBEAT) this.#cause = message;
          else {
            this.#stopTimer();
            this.run((engine) => engine.ping());
          }
        },
        closed: (reason, code) => {
          if (socket !== this.#socket) return;
          // Every server would refuse the resent request too.
          if (code === MESSAGE_TOO_BIG) return void this.close(0, `the client gave up: ${reason}`);
          this.#cause = reason;
          receive(new Uint8Array());
        },
      });
      this.#socket = socket;
    } catch (error) {
      const why = `cannot open ${server}: ${error}`;
      if (!this.#hasConnected) return void this.close(0, why);
      // It has worked before, so the cause may pass, as when a certificate is being replaced.
      void Promise.resolve().then(() => {
        this.#cause = why;
        receive(new Uint8Array());
      });
    }
  }
}
