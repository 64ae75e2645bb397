/** The servers' errors, followed by this package's own. */
export type ErrorCode =
  | "SYSTEM_ERROR"
  | "RUNTIME_INCONSISTENCY"
  | "MARSHALLING_ERROR"
  | "UNIMPLEMENTED"
  | "BAD_ARGUMENTS"
  | "NEW_CONFIG_NO_QUORUM"
  | "RECONFIG_IN_PROGRESS"
  | "NO_NODE"
  | "NO_AUTH"
  | "BAD_VERSION"
  | "NO_CHILDREN_FOR_EPHEMERALS"
  | "NODE_EXISTS"
  | "NOT_EMPTY"
  | "SESSION_EXPIRED"
  | "INVALID_ACL"
  | "AUTH_FAILED"
  | "SESSION_MOVED"
  | "NOT_READ_ONLY"
  | "EPHEMERAL_ON_LOCAL_SESSION"
  | "NO_WATCHER"
  | "RECONFIG_DISABLED"
  | "SESSION_CLOSED_REQUIRE_SASL_AUTH"
  | "QUOTA_EXCEEDED"
  | "THROTTLED_OP"
  | "OUTCOME_UNKNOWN"
  | "UNREACHABLE"
  | "NOT_SENT"
  | "CLOSED"
  | "LOST"
  | "NOT_TEXT";

/** The base class of this package's errors. */
export class OtterkeeperError extends Error {
  override name = "OtterkeeperError";

  constructor(
    /** A stable name, such as `NO_NODE`. */
    readonly code: ErrorCode,
    message: string,
  ) {
    super(message);
  }
}

/** The request was refused, and changed nothing. */
export class RequestError extends OtterkeeperError {
  override name = "RequestError";

  constructor(
    code: ErrorCode,
    message: string,
    readonly path: string,
    /** The position of the operation that made a transaction fail. */
    readonly index?: number,
  ) {
    super(code, path ? `${path}: ${message}` : message);
  }
}

/** No reply arrived. A write may have been applied, or may still be. */
export class OutcomeUnknownError extends OtterkeeperError {
  override name = "OutcomeUnknownError";

  constructor(message: string) {
    super("OUTCOME_UNKNOWN", message);
  }
}

/**
 * No server opened a session (`UNREACHABLE`), a request timed out before it was sent (`NOT_SENT`),
 * or the client is `CLOSED`. The message says why.
 */
export class ConnectionError extends OtterkeeperError {
  override name = "ConnectionError";
}

/** A lock, leadership, membership or queue entry may belong to another client by now. */
export class LostError extends OtterkeeperError {
  override name = "LostError";

  constructor(
    readonly path: string,
    why: string,
  ) {
    super("LOST", `${path} is no longer certain to be held: ${why}`);
  }
}

/** Errors are made when a reply arrives. This gives them the stack of the code that awaits them. */
export async function traced<T>(promise: Promise<T>): Promise<T> {
  try {
    return await promise;
  } catch (error) {
    const v8 = Error as { captureStackTrace?(error: object): void };
    if (error instanceof OtterkeeperError) v8.captureStackTrace?.(error);
    throw error;
  }
}
