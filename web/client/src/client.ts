// The public API of a session.

import { LostError, RequestError } from "./errors.js";
import {
  Bytes,
  type Response,
  type Update,
  fromOperation,
  integer,
  known,
  signalOf,
  toAcl,
  toBytes,
  toStat,
} from "./messages.js";
import { Producers } from "./producers.js";
import { Queues } from "./queues.js";
import { BUSY, type Start, first, follow, hold, write } from "./recipes.js";
import { repeatAfterLoss } from "./rejoin.js";
import { clockOf } from "./runtime.js";
import { type Session, requirePath } from "./session.js";
import type {
  Abortable,
  Acl,
  Attempt,
  ClaimedJob,
  Config,
  Credentials,
  Data,
  ElectOptions,
  FollowOptions,
  JoinOptions,
  Leader,
  LockHold,
  LockOptions,
  Member,
  Operation,
  OperationResult,
  ReadOptions,
  SessionEvent,
  Stat,
  Subscription,
  TimeoutClock,
  TreeCache,
  WaitOptions,
  WatchEvent,
  Work,
  WorkOptions,
  WriteOptions,
  Znode,
  ZnodeOptions,
} from "./types.js";
import { Stream, abortable } from "./waiting.js";
import { cache, watch } from "./watches.js";
import { runWorkers } from "./workers.js";

declare global {
  interface SymbolConstructor {
    readonly asyncDispose: unique symbol;
  }
}

const CLOSE_LIMIT = 3000;

function toLeader(update: Update): Leader | undefined | false {
  if (update.type !== "members") return false;
  // Another library's leader must be reported, whatever its name is.
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  return update.members.map(([, data, token]) => ({ name: decoder.decode(data), token }))[0];
}

/** A value that is not UTF-8 throws when it is read, and leaves the other keys readable. */
function toValues(entries: [string, Uint8Array][]): Record<string, string> {
  const toProperty = (value: Bytes): PropertyDescriptor => {
    try {
      return { value: value.text, writable: true, enumerable: true, configurable: true };
    } catch {
      return { get: () => value.text, enumerable: true, configurable: true };
    }
  };
  const values = {};
  for (const [key, data] of entries) Object.defineProperty(values, key, toProperty(new Bytes(data)));
  return values;
}

function toConfig(update: Update): Config | false {
  return update.type === "config" && { version: update.version, values: toValues(update.values) };
}

/** A session. It moves between servers by itself, and a new one replaces it if it expires. */
export class Client {
  /** Code that takes its time from here runs unchanged under `otterkeeper/testing`. */
  readonly clock: TimeoutClock;
  #session: Session;
  #queues: Queues;
  #producers: Producers;
  #acl: Acl[];
  #closing?: Promise<void>;

  /** @internal */
  constructor(session: Session, acl: Acl[]) {
    this.#session = session;
    this.#queues = new Queues(session);
    this.#producers = new Producers(session);
    this.#acl = acl;
    this.clock = clockOf(session.runtime);
  }

  /** @internal */
  static runtimeOf(client: Client): unknown {
    return client.#session.runtime;
  }

  /** The ID of the current session, or `0n` if there is none. */
  get sessionId(): bigint {
    return this.#session.id;
  }

  /** Reports changes of the connection and the session from now on. */
  status(options?: Abortable): Subscription<SessionEvent> {
    const stream = new Stream<SessionEvent>(signalOf(options));
    this.#session.bind(stream);
    stream.onEnd(
      this.#session.listen((notice) => {
        if (notice.type !== "closed") stream.push(notice);
      }),
    );
    return stream;
  }

  /**
   * Aborts all holds, waits for their callbacks, and ends the session. After three seconds, it
   * leaves the session to expire instead.
   */
  close(): Promise<void> {
    return (this.#closing ??= this.#session.close(CLOSE_LIMIT));
  }

  /** Closes the client at the end of the block that has declared it with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Closes the client once the running jobs of `work` and `take` have ended, or `signal` aborts.
   * Meanwhile, `take` rejects and everything else works. Returns whether all jobs ended in time.
   */
  async shutdown(options?: Abortable): Promise<boolean> {
    const signal = signalOf(options);
    const [{ status }] = await Promise.allSettled([abortable(this.#queues.drain(), signal)]);
    await this.close();
    return status === "fulfilled";
  }

  /** Adds an identity, also for later connections. A wrong password is just another identity. */
  async authenticate(credentials: Credentials, options?: Abortable): Promise<void> {
    const signal = signalOf(options);
    known(credentials, "user password token");
    const [scheme, ...parts] =
      "token" in credentials
        ? ["token", credentials.token]
        : ["digest", credentials.user, credentials.password];
    if (parts.some((part) => typeof part !== "string"))
      throw new TypeError("credentials need a user and a password, or a token");
    await this.#session.call({ Auth: { scheme, proof: toBytes(parts.join(":")) } }, [""], signal);
  }

  #read(kind: string, path: string, options: ReadOptions = {}): Promise<Response> {
    requirePath(path);
    const { local, linearizable = !local, signal } = known(options, "local linearizable signal");
    const read = { kind, path, watch: false };
    return this.#session.call(linearizable ? { Latest: read } : { Read: read }, [path], signal);
  }

  async get(path: string, options?: ReadOptions): Promise<Znode> {
    const { data, stat } = (await this.#read("Data", path, options)).Data;
    return Object.assign(new Bytes(data), { stat: toStat(stat) });
  }

  /** Returns `undefined` if the znode does not exist. */
  async exists(path: string, options?: ReadOptions): Promise<Stat | undefined> {
    try {
      return toStat((await this.#read("Exists", path, options)).Stat);
    } catch (error) {
      if (error instanceof RequestError && error.code === "NO_NODE") return undefined;
      throw error;
    }
  }

  /** Returns the children's names, sorted. */
  async children(path: string, options?: ReadOptions): Promise<string[]> {
    return (await this.#read("Children", path, options)).Children.names;
  }

  async getAcl(path: string, options?: ReadOptions): Promise<{ acl: Acl[]; stat: Stat }> {
    const { acl, stat } = (await this.#read("Acl", path, options)).Acl;
    return { acl: acl.map(toAcl), stat: toStat(stat) };
  }

  #encode(operation: Operation): unknown {
    // The number alone can be the name of a sequential znode.
    requirePath(
      operation.op === "create" && operation.sequential ? `${operation.path}0` : operation.path,
    );
    return fromOperation(operation, this.#acl);
  }

  #write(
    operation: Operation,
    options: Abortable = {},
    names = "version signal",
  ): Promise<Response> {
    const { signal, ...rest } = known(options, names);
    return this.#session.call(
      { Write: this.#encode({ ...operation, ...rest }) },
      [operation.path],
      signal,
    );
  }

  /** Creates a znode below an existing parent. Returns its path, with any sequence number. */
  async create(path: string, data?: Data, options?: ZnodeOptions & Abortable): Promise<string> {
    const response = await this.#write(
      { op: "create", path, data },
      options,
      "mode sequential acl signal",
    );
    return response.Created!.path;
  }

  async set(path: string, data: Data, options?: WriteOptions): Promise<Stat> {
    return toStat((await this.#write({ op: "set", path, data }, options)).Stat);
  }

  /** Here `version` is the znode's `aversion`. */
  async setAcl(path: string, acl: Acl[], options?: WriteOptions): Promise<Stat> {
    return toStat((await this.#write({ op: "setAcl", path, acl }, options)).Stat);
  }

  async delete(path: string, options?: WriteOptions): Promise<void> {
    await this.#write({ op: "delete", path }, options);
  }

  /** Creates a path and its parents as empty znodes, where they are missing. */
  async ensurePath(path: string, options?: Abortable): Promise<void> {
    await this.#once(path, "EnsurePath", (it) => it.type === "done", signalOf(options));
  }

  /** Deletes a znode, if it exists, and everything under it. This is not atomic. */
  async deleteTree(path: string, options?: Abortable): Promise<void> {
    await this.#once(path, "DeleteTree", (it) => it.type === "done", signalOf(options));
  }

  #once<T>(
    path: string,
    spec: unknown,
    convert: (update: Update) => T | false,
    signal?: AbortSignal,
  ): Promise<T> {
    return first(this.#session, follow(this.#session, path, spec, convert, signal));
  }

  /** Applies all operations, or none. */
  async transaction(operations: Operation[], options?: Abortable): Promise<OperationResult[]> {
    const signal = signalOf(options);
    const paths = operations.map(({ path }) => path);
    const request = { Multi: operations.map((operation) => this.#encode(operation)) };
    const { Multi: results } = await this.#session.call(request, paths, signal);
    return results.map(({ Created, Stat }, index) => {
      const stat = Created?.stat ?? Stat;
      return { path: Created?.path ?? paths[index]!, stat: stat && toStat(stat) };
    });
  }

  /** Resolves once the watch is set. Each later change arrives once, or an overflow does. */
  async watch(
    path: string,
    options: FollowOptions & { recursive?: boolean } = {},
  ): Promise<Subscription<WatchEvent>> {
    const { recursive = false } = known(options, "recursive signal waitSignal");
    return watch(this.#session, path, recursive, options);
  }

  /** Resolves once the subtree is loaded, and keeps that copy up to date until it is closed. */
  async cache(path: string, options: FollowOptions = {}): Promise<TreeCache> {
    signalOf(options, "signal waitSignal");
    return cache(this.#session, path, options);
  }

  /**
   * Waits for a lock, runs `work`, and releases the lock. Rejects with a `LostError` if the lock
   * was not certain until `work` ended. `shared` holders exclude only those that are not shared.
   */
  async lock<T>(path: string, work: Work<T, LockHold>, options: LockOptions = {}): Promise<T> {
    return this.#lock(path, work, options, true);
  }

  /** Like `lock`, but does not wait if another contender comes first. */
  async tryLock<T>(
    path: string,
    work: Work<T, LockHold>,
    options: LockOptions = {},
  ): Promise<Attempt<T>> {
    try {
      return { acquired: true, value: await this.#lock(path, work, options, false) };
    } catch (error) {
      if (error === BUSY) return { acquired: false };
      throw error;
    }
  }

  #lock<T>(
    path: string,
    work: Work<T, LockHold>,
    options: LockOptions,
    waits: boolean,
  ): Promise<T> {
    known(options, "name shared limit temporary signal waitSignal");
    const { name = "", shared = false, temporary = false, signal, waitSignal } = options;
    const limit = integer("limit", options.limit ?? 1, 1, 1000);
    return hold(
      this.#session,
      path,
      this.#recipe(path, { Lock: { name, shared, limit, temporary, waits } }),
      (held, { name: znode }) =>
        work({ ...held, znode, transaction: (ops) => this.#fenced(path, znode, ops) }),
      { signal, waitSignals: [waitSignal] },
    );
  }

  async #fenced(lock: string, znode: string, operations: Operation[]): Promise<OperationResult[]> {
    try {
      return (await this.transaction([{ op: "check", path: znode }, ...operations])).slice(1);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      if (error.index) throw Object.assign(error, { index: error.index - 1 });
      if (error.code !== "NO_NODE" && error.code !== "SESSION_EXPIRED") throw error;
      throw new LostError(lock, "its znode is gone, so nothing was changed");
    }
  }

  #recipe(path: string, spec: unknown): Start {
    return (listener) => this.#session.start(path, spec, listener);
  }

  /** Stands for election, and leads while `work` runs. The leader is whoever holds the lock. */
  async elect<T>(path: string, work: Work<T, LockHold>, options: ElectOptions = {}): Promise<T> {
    const { rejoin, name, signal, waitSignal } = known(options, "name rejoin signal waitSignal");
    const attempt = (work: Work<T, LockHold>): Promise<T> =>
      this.lock(path, work, { name, signal, waitSignal });
    return rejoin ? repeatAfterLoss(path, attempt, work, [signal, waitSignal]) : attempt(work);
  }

  /** Returns the leader of an election, if it has one. */
  async leader(path: string, options?: Abortable): Promise<Leader | undefined> {
    return this.#once(path, "Leader", toLeader, signalOf(options));
  }

  /** Yields the leader of an election, at first and after changes. */
  watchLeader(path: string, options?: Abortable): Subscription<Leader | undefined> {
    return follow(this.#session, path, "WatchLeader", toLeader, signalOf(options));
  }

  /** Is a member of a group while `work` runs. The other members can read `data`. */
  async join<T>(path: string, data: Data, work: Work<T>, options?: JoinOptions): Promise<T> {
    const signal = signalOf(options, "rejoin signal");
    const member = { data: toBytes(data), again: false };
    const start = this.#recipe(path, { Join: member });
    const attempt = (work: Work<T>): Promise<T> =>
      hold(this.#session, path, start, (held) => work(held), { signal }).finally(() => {
        member.again = true;
      });
    return options?.rejoin ? repeatAfterLoss(path, attempt, work, [signal]) : attempt(work);
  }

  /** Yields the members of a group, at first and after changes. */
  members(path: string, options?: Abortable): Subscription<Member[]> {
    const convert = (update: Update): Member[] | false =>
      update.type === "members" &&
      update.members.map(([name, data, token]) => Object.assign(new Bytes(data), { name, token }));
    return follow(this.#session, path, "Members", convert, signalOf(options));
  }

  /** Adds an entry to a queue, and returns its name. `priority` goes from 0 (first) to 999. */
  async enqueue(
    path: string,
    data: Data,
    options: Abortable & { priority?: number } = {},
  ): Promise<string> {
    const { priority = 100, signal } = known(options, "priority signal");
    return this.#producers.put(path, integer("priority", priority, 0, 999), toBytes(data), signal);
  }

  /** Waits for a queue's first entry. It is deleted if `work` succeeds, and put back otherwise. */
  async take<T>(path: string, work: Work<T, ClaimedJob>, options: WaitOptions = {}): Promise<T> {
    return this.#queues.take(path, (job) => work(job), known(options, "name signal waitSignal"));
  }

  /**
   * Runs `handler` on a queue's entries until a signal, `shutdown()` or `close()` stops it, and
   * resolves when the running jobs have ended. An entry is deleted if the handler returns and set
   * aside if it throws, but goes back if `job.signal` has aborted or there was an outage meanwhile.
   * Rejects, after the running jobs, if the servers refuse a request or the client fails.
   */
  async work(
    path: string,
    handler: Work<unknown, ClaimedJob>,
    options: WorkOptions = {},
  ): Promise<void> {
    known(options, "concurrency name signal waitSignal onError onGiveBack");
    return runWorkers(this.#queues, path, handler, options);
  }

  /** Yields a consistent snapshot of a configuration, at first and after changes. */
  watchConfig(path: string, options?: Abortable): Subscription<Config> {
    return follow(this.#session, path, "WatchConfig", toConfig, signalOf(options));
  }

  async getConfig(path: string, options?: Abortable): Promise<Config> {
    return this.#once(path, "Config", toConfig, signalOf(options));
  }

  /** Changes several keys atomically, and returns the new version. `null` deletes a key. */
  async updateConfig(
    path: string,
    changes: Record<string, string | null>,
    options: WriteOptions = {},
  ): Promise<number> {
    const { version, signal } = known(options, "version signal");
    if (Symbol.iterator in Object(changes)) throw new TypeError("changes must be a plain object");
    integer("version", version ?? 0, -(2 ** 31));
    const values = Object.entries(changes).map(([key, value]) => {
      if (!/^[^/]+$/.test(key)) throw new TypeError(`the key "${key}" is empty or has a slash`);
      return [key, value === null ? undefined : toBytes(value)];
    });
    const spec = { Update: { version, values } };
    return write(this.#session, path, spec, (it) => it.type === "written" && it.version, signal);
  }
}
