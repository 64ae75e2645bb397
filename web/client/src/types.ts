// The values that the API takes and returns. All durations are in milliseconds.

/** A znode's data. Strings are stored as UTF-8. */
export type Data = string | Uint8Array;

/** `Uint8Array<ArrayBuffer>`, which the DOM's functions take, also before TypeScript 5.7. */
export type OwnBytes = ReturnType<Uint8Array["slice"]>;

export declare abstract class Value {
  readonly data: OwnBytes;
  /** The data, decoded as UTF-8. Reading it throws `NOT_TEXT` if that would change the value. */
  get text(): string; // As a class's getter, it is known to be missing in a copy.
}

export interface Znode extends Value {
  readonly stat: Stat;
}

/** A znode's metadata, as in ZooKeeper. */
export interface Stat {
  czxid: bigint;
  mzxid: bigint;
  pzxid: bigint;
  ctime: number;
  mtime: number;
  version: number;
  cversion: number;
  aversion: number;
  /** The session that owns an ephemeral znode, or `0n`. */
  ephemeralOwner: bigint;
  dataLength: number;
  numChildren: number;
}

export interface Acl {
  /** `world`, `digest`, `ip`, `sasl`, `x509`, or `auth` for this client's own identities. */
  scheme: string;
  id: string;
  /** Any letters of `cdrwa`: create, delete, read, write and admin. */
  permissions: string;
}

/** A digest user, or the servers' admin token. */
export type Credentials = { user: string; password: string } | { token: string };

export interface Abortable {
  /**
   * Cancels the call, and ends the watch, cache or hold that it has started. A write that was
   * already sent may still be applied.
   */
  signal?: AbortSignal;
}

export interface FollowOptions extends Abortable {
  /** Stops the wait, but has no effect once the call has resolved. */
  waitSignal?: AbortSignal;
}

export interface ReadOptions extends Abortable {
  /** Reads the server's own copy, which is faster but may miss other clients' latest writes. */
  local?: boolean;
  /** Includes every write that any client completed before the call. The default unless `local`. */
  linearizable?: boolean;
}

export interface WriteOptions extends Abortable {
  /** Fails with `BAD_VERSION` unless this is the current version. */
  version?: number;
}

export interface ZnodeOptions {
  /** By default the znode is persistent. */
  mode?: "persistent" | "ephemeral" | "container" | { ttl: number };
  /** Appends a sequence number to the name. */
  sequential?: boolean;
  acl?: Acl[];
}

export type Operation =
  | ({ op: "create"; path: string; data?: Data } & ZnodeOptions)
  | { op: "set"; path: string; data: Data; version?: number }
  | { op: "setAcl"; path: string; acl: Acl[]; version?: number }
  | { op: "delete" | "check"; path: string; version?: number }
  /** Unlike a version, these notice a recreated znode. They need feature level 7. */
  | { op: "check"; path: string; czxid: bigint }
  | { op: "check"; path: string; mzxid: bigint };

export interface OperationResult {
  /** For a sequential znode, this includes its number. */
  path: string;
  /** Absent after `delete` and `check`. */
  stat?: Stat;
}

/** After an `overflow`, events may have been missed: read the znodes again. */
export type WatchEvent =
  | { type: "created" | "changed" | "deleted" | "children"; path: string; zxid: bigint }
  | { type: "overflow"; path: string; zxid?: undefined };

/** While `suspended`, the session may have expired. After `expired`, the client opens a new one. */
export type SessionEvent =
  | { type: "connected"; server: string; session: bigint }
  | { type: "disconnected"; server: string; reason: string }
  | { type: "suspended" | "resumed" | "expired" };

/** It ends with `break` or `close()`, and throws if its signal aborts or its client fails. */
export interface Subscription<T> extends AsyncIterableIterator<T> {
  close(): void;
}

/** A lock, a leadership, a group membership or a queue entry, while the callback has it. */
export interface Hold {
  /** The fencing token. Later holders get higher ones, so a resource can reject a former holder. */
  readonly token: bigint;
  /** Aborts when the hold is no longer certain. If timers are on time, nobody else has it yet. */
  readonly signal: AbortSignal;
  /** Checks against the clock whether the hold is certain, and aborts `signal` if it is not. */
  readonly isHeld: () => boolean;
}

/** The callback that runs during a hold. */
export type Work<T, Given = Hold> = (hold: Given) => T | Promise<T>;

/** A lock or a leadership. */
export interface LockHold extends Hold {
  /** The holder's znode, which exists for as long as it holds the lock. */
  readonly znode: string;
  /** Applies all operations if this is still the holder, and rejects with a `LostError` if not. */
  readonly transaction: (operations: Operation[]) => Promise<OperationResult[]>;
}

/** A taken queue entry. */
export interface Job extends Hold, Value {
  /** The entry's name, which is unique in its queue and stays the same between attempts. */
  readonly name: string;
  /** Deletes the entry now, even if `signal` has aborted. Rejects if the claim is gone. */
  readonly finish: () => Promise<void>;
  /** Moves the entry to the queue `failed` under its own, so that it blocks no other job. */
  readonly setAside: () => Promise<void>;
}

/** A job as `take` and `work` pass it. */
export interface ClaimedJob extends Job {
  /** Returns the entry to its queue after a second, for a job that cannot be done yet. */
  readonly giveBack: () => Promise<void>;
}

export interface HoldOptions {
  /** Stops the wait, or aborts the hold's own signal. */
  signal?: AbortSignal;
  /** Tells operators who the holder is. */
  name?: string;
}

export interface WaitOptions extends HoldOptions {
  /** Stops the wait, but has no effect once the callback runs. */
  waitSignal?: AbortSignal;
}

export interface LockOptions extends WaitOptions {
  /** Excludes only holders that are not shared. */
  shared?: boolean;
  /** Makes the lock a semaphore with this many holders at most, from 1 to 1,000. */
  limit?: number;
  /** Lets the servers delete the path once it is unused. Not for locks that kazoo shares. */
  temporary?: boolean;
}

export interface JoinOptions extends Abortable {
  /** After a loss, waits for the callback to end, joins again, and calls it anew. */
  rejoin?: boolean;
}

export interface ElectOptions extends WaitOptions, JoinOptions {}

export interface WorkOptions {
  /** Stops the work, and aborts the signals of the running jobs. */
  signal?: AbortSignal;
  /** Stops the work, but lets the running jobs end. */
  waitSignal?: AbortSignal;
  /** How many jobs run at a time: 1 by default, and at most 10,000. */
  concurrency?: number;
  /** Tells operators who the worker is. */
  name?: string;
  /** Receives the error of a job that failed by itself. By default, it goes to `console.error`. */
  onError?: (error: unknown, job: ClaimedJob) => unknown;
  /** Receives each job that goes back into the queue, or may have. By default, it is logged too. */
  onGiveBack?: (reason: unknown, job: Job) => unknown;
}

/** The result of `tryLock`. */
export type Attempt<T> = { acquired: true; value: T } | { acquired: false; value?: undefined };

export interface Leader {
  /** The `name` that it passed to `elect`. */
  readonly name: string;
  readonly token: bigint;
}

export interface Member extends Value {
  readonly name: string;
  /** The zxid at which it joined. */
  readonly token: bigint;
}

/** A copy of a subtree. It always converges, but may skip intermediate values. */
export interface TreeCache {
  /** All znodes, by path. Reading this throws if the cache has failed, or its signal has aborted. */
  readonly znodes: ReadonlyMap<string, Znode>;
  /** Reports exactly the changes to `znodes` from now on. */
  changes(options?: Abortable): Subscription<TreeChange>;
  close(): void;
}

/** A parent is added before its children, and removed after them. */
export interface TreeChange {
  type: "added" | "changed" | "removed";
  path: string;
  /** After a removal, its last known state. */
  znode: Znode;
}

export interface Config {
  version: number;
  values: Record<string, string>;
}

/** Real time, or virtual time under `otterkeeper/testing`. */
export interface Clock {
  /** Close to `Date.now()`, but it never goes back. */
  now(): number;
  sleep(ms: number, options?: Abortable): Promise<void>;
}

export interface TimeoutClock extends Clock {
  /** Like `AbortSignal.timeout`, by this clock. */
  timeout(ms: number): AbortSignal;
}
