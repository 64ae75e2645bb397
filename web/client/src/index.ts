export type { Client } from "./client.js";
export { type ConnectOptions, connect } from "./connect.js";
export {
  ConnectionError,
  LostError,
  OtterkeeperError,
  OutcomeUnknownError,
  RequestError,
} from "./errors.js";
export type { WebSocketLike } from "./runtime.js";
export type {
  Abortable,
  Acl,
  Attempt,
  Clock,
  Config,
  Credentials,
  Data,
  Hold,
  HoldOptions,
  Job,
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
  Value,
  WaitOptions,
  WatchEvent,
  WriteOptions,
  Znode,
  ZnodeOptions,
} from "./types.js";
