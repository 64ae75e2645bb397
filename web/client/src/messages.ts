// Conversions between the API's values and the engine's, which are the Rust types as serde maps
// them.

import { type ErrorCode, OtterkeeperError, OutcomeUnknownError, RequestError } from "./errors.js";
import type { Abortable, Acl, Data, Operation, OwnBytes, Stat, Value, ZnodeOptions } from "./types.js";

export interface RawAcl {
  scheme: string;
  id: string;
  perms: number;
}

interface RawEvent {
  kind: keyof typeof EVENTS;
  path: string;
  zxid: bigint;
}

type RawStat = Pick<Stat, "czxid" | "mzxid" | "pzxid" | "version" | "cversion" | "aversion"> &
  Record<"ctime_ms" | "mtime_ms" | "ephemeral_owner", bigint> &
  Record<"data_length" | "num_children", number>;

/** A response has only the field that belongs to its request. */
export interface Response {
  Created?: { path: string; stat: RawStat };
  Stat: RawStat;
  Data: { data?: Uint8Array; stat: RawStat };
  Acl: { acl: RawAcl[]; stat: RawStat };
  Children: { names: string[] };
  Multi: Response[];
}

export interface Failure {
  code: ErrorCode;
  message: string;
  index?: number;
  path?: string;
}

export type Verdict = "finish" | "giveBack" | "setAside";

/** `name` is the name of a queue's entry, or the path of a lock's znode. */
export type Held = { type: "held"; token: bigint; data: Uint8Array; name: string };

export type Update =
  | Held
  | { type: "stored"; name: string }
  | { type: "members"; members: [string, Uint8Array, bigint][] }
  | { type: "config"; version: number; values: [string, Uint8Array][] }
  | { type: "written"; version: number }
  | { type: "watch"; event: RawEvent }
  | { type: "znodes"; znodes: [string, Uint8Array, RawStat][] }
  | { type: "removed"; path: string }
  | { type: "failed"; error: Failure }
  | { type: "done" | "overflow" | "lost" | "ended" };

export const EVENTS = {
  NodeCreated: "created",
  NodeDataChanged: "changed",
  NodeDeleted: "deleted",
  NodeChildrenChanged: "children",
} as const;

/** How the protocol asks the server for the parent's ACL. */
export const INHERITED: Acl[] = [{ scheme: "parent", id: "", permissions: "cdrwa" }];
const BITS: Record<string, number> = { c: 4, d: 8, r: 1, w: 2, a: 16 };
const MODES = { persistent: "Persistent", ephemeral: "Ephemeral", container: "Container" };
const FIELDS: Record<string, string> = {
  set: "op path data version",
  setAcl: "op path acl version",
};
const TYPES: Record<string, string> = {
  name: "string",
  version: "number",
  limit: "number",
  shared: "boolean",
  rejoin: "boolean",
  temporary: "boolean",
  sequential: "boolean",
  recursive: "boolean",
  linearizable: "boolean",
  faults: "boolean",
};
/** The lists that `known` has split, because it runs for every request. */
const optionNames = new Map<string, string[]>();
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { ignoreBOM: true, fatal: true });

export function toBytes(data: Data): Uint8Array {
  if (typeof data === "string") return encoder.encode(data);
  // `instanceof` fails across the realms of some test runners.
  if (!ArrayBuffer.isView(data)) throw new TypeError("data must be a string or a Uint8Array");
  // A copy, because the request may wait while the caller reuses its buffer.
  return new Uint8Array(data.buffer, data.byteOffset, data.byteLength).slice();
}

export class Bytes implements Value {
  readonly data: OwnBytes;

  constructor(data: Uint8Array = new Uint8Array()) {
    this.data = data as OwnBytes;
  }

  get text(): string {
    try {
      return decoder.decode(this.data);
    } catch {
      throw new OtterkeeperError("NOT_TEXT", "the value is not UTF-8: read it as `data`");
    }
  }
}

export function toStat(raw: RawStat): Stat {
  const { czxid, mzxid, pzxid, version, cversion, aversion } = raw;
  return {
    czxid,
    mzxid,
    pzxid,
    ctime: Number(raw.ctime_ms),
    mtime: Number(raw.mtime_ms),
    version,
    cversion,
    aversion,
    ephemeralOwner: raw.ephemeral_owner,
    dataLength: raw.data_length,
    numChildren: raw.num_children,
  };
}

export function toAcl({ scheme, id, perms }: RawAcl): Acl {
  const granted = Object.entries(BITS).filter(([, bit]) => perms & bit);
  return { scheme, id, permissions: granted.map(([letter]) => letter).join("") };
}

export function fromAcl({ scheme, id, permissions }: Acl): RawAcl {
  if (!/^[cdrwa]*$/.test(permissions)) throw new TypeError("permissions must be letters of cdrwa");
  return { scheme, id, perms: [...permissions].reduce((all, it) => all | (BITS[it] ?? 0), 0) };
}

function fromMode({ mode = "persistent", sequential }: ZnodeOptions): unknown {
  const suffix = sequential ? "Sequential" : "";
  if (typeof mode === "object")
    return { [`Ttl${suffix}`]: { ms: integer("ttl", mode.ttl, 1, 2 ** 40 - 1) } };
  if (!(mode in MODES)) throw new TypeError(`unknown mode "${mode}"`);
  return MODES[mode] + suffix;
}

export function fromOperation(operation: Operation, defaultAcl: Acl[]): unknown {
  if (operation.op === "create") {
    const {
      path,
      data = "",
      acl = defaultAcl,
    } = known(operation, "op path data acl mode sequential");
    return {
      Create: {
        path,
        data: toBytes(data),
        acl: acl.map(fromAcl),
        mode: fromMode(operation),
        stat: true,
      },
    };
  }
  if ("czxid" in operation) {
    const { path, czxid } = known(operation, conditionFields(operation, "czxid"));
    return { Require: { path, condition: { Czxid: zxid("czxid", czxid) } } };
  }
  if ("mzxid" in operation) {
    const { path, mzxid } = known(operation, conditionFields(operation, "mzxid"));
    return { Require: { path, condition: { Mzxid: zxid("mzxid", mzxid) } } };
  }
  const { op, path, version = -1 } = known(operation, FIELDS[operation.op] ?? "op path version");
  integer("version", version, -(2 ** 31));
  switch (operation.op) {
    case "set":
      return { SetData: { path, version, data: toBytes(operation.data) } };
    case "setAcl":
      return { SetAcl: { path, version, acl: operation.acl.map(fromAcl) } };
    case "delete":
      return { Delete: { path, version } };
    case "check":
      return { Check: { path, version } };
    default:
      throw new TypeError(`unknown operation "${op}"`);
  }
}

/** Only a check takes a zxid, and then no other condition. */
function conditionFields({ op }: { op: string }, name: string): string {
  if (op !== "check") throw new TypeError(`${name} belongs in a check, before the ${op}`);
  return `op path ${name}`;
}

function zxid(name: string, value: unknown): bigint {
  if (typeof value === "bigint" && BigInt.asUintN(64, value) === value) return value;
  throw new TypeError(`${name} must be a bigint from a stat`);
}

export function toError(failure: Failure, named: string): Error {
  const { code, message, index, path = named } = failure;
  return code === "OUTCOME_UNKNOWN"
    ? new OutcomeUnknownError(`${path}: ${message}`)
    : new RequestError(code, message, path, index);
}

/**
 * Refuses unknown options: a misspelt `acl`, `mode` or `version` would silently drop a guarantee.
 */
export function known<T extends object>(options: T, names: string): T {
  if (typeof options !== "object") throw new TypeError(`expected an object with any of: ${names}`);
  let allowed = optionNames.get(names);
  if (!allowed) optionNames.set(names, (allowed = names.split(" ")));
  for (const [name, value] of Object.entries(options)) {
    if (value !== undefined && name in TYPES && typeof value !== TYPES[name])
      throw new TypeError(`${name} must be a ${TYPES[name]}`);
    if (!allowed.includes(name))
      throw new TypeError(`unknown option "${name}"; expected any of: ${names}`);
  }
  return options;
}

/** Checks the options of a call, by default one whose only option is `signal`. */
export function signalOf(options: Abortable = {}, names = "signal"): AbortSignal | undefined {
  // A program may pass the hold of a callback, which is an `Abortable` too.
  return ("isHeld" in Object(options) ? options : known(options, names)).signal;
}

export function integer(name: string, value: number, min: number, max = 2 ** 31 - 1): number {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new RangeError(`${name} must be an integer from ${min} to ${max}`);
}
