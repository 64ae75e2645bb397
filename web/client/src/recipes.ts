// The three shapes of a recipe: it holds something, has one result, or follows changes.

import { LostError, OutcomeUnknownError, traced } from "./errors.js";
import { type Held, type Update, type Verdict, toError } from "./messages.js";
import { clockOf } from "./runtime.js";
import type { Listener, Session } from "./session.js";
import type { Hold, Subscription } from "./types.js";
import { Stream, abortable, onAbort } from "./waiting.js";

const UNCERTAIN = "the session may have expired";
/** A job that is given back stays claimed for this long, so that no worker spins on it. */
const GIVE_BACK_PAUSE = 1000;

/** Starts a recipe, and returns the function that releases it. */
export type Start = (listener: Listener) => (verdict: Verdict) => void;
/** Releases before the work ends, and resolves once the servers have confirmed that. */
type Settle = (verdict: Verdict) => Promise<void>;

/** What `hold` throws if a recipe that does not wait ends without holding anything. */
export const BUSY = Symbol("busy");

interface Conditions {
  /** Aborts the wait or the work. */
  signal?: AbortSignal;
  /** These abort only the wait. */
  waitSignals?: (AbortSignal | undefined)[];
  /** A job's receipt makes it safe to finish late, so the clock has no say once it is done. */
  isJob?: boolean;
}

/** Runs `work` while a recipe holds something, and releases that on every path. */
export async function hold<T>(
  session: Session,
  path: string,
  start: Start,
  work: (hold: Hold, held: Held, settle: Settle) => T | Promise<T>,
  { signal: outer, waitSignals = [], isJob = false }: Conditions,
): Promise<T> {
  const controller = new AbortController();
  const { signal } = controller;
  let held: Held | undefined;
  let failure: Error | undefined;
  let isWorking = false;
  let hasWorked = false;
  let isConfirmed = false;
  let hasEnded = false;
  const sleepers: (() => void)[] = [];
  const wake = (): void => sleepers.splice(0).forEach((resolve) => resolve());
  const until = async (isMet: () => unknown): Promise<void> => {
    while (!isMet()) await new Promise<void>((resolve) => sleepers.push(resolve));
  };
  const abort = (reason: unknown): void => {
    controller.abort(reason);
    wake();
  };
  const isHeld = (): boolean => {
    if (!session.isCertain()) controller.abort(new LostError(path, UNCERTAIN));
    return !signal.aborted;
  };

  const cleanups = [onAbort(outer, abort)];
  try {
    for (const wait of waitSignals)
      cleanups.push(onAbort(wait, (reason) => hasWorked || abort(reason)));
    cleanups.push(
      session.listen((notice) => {
        if (notice.type === "closed") controller.abort(notice.error);
        if (notice.type === "suspended" && isWorking) isHeld();
        wake();
      }),
    );
    const stop = start((update) => {
      if (update.type === "held") held = update;
      if (update.type === "lost") failure = new LostError(path, "its znode or its session is gone");
      if (update.type === "failed") failure = toError(update.error, path);
      if (failure) controller.abort(failure);
      isConfirmed ||= update.type === "done";
      hasEnded = update.type === "ended";
      wake();
    });
    const giveBack = async (): Promise<void> => {
      await Promise.allSettled([clockOf(session.runtime).sleep(GIVE_BACK_PAUSE, { signal })]);
      stop("giveBack");
      // The entry also goes back if no server ever hears of this.
      await until(() => hasEnded || !session.isCertain());
    };
    const remove = async (verdict: Verdict): Promise<void> => {
      stop(verdict);
      await until(() => hasEnded);
      if (isConfirmed) return;
      throw failure ?? new OutcomeUnknownError(`${path}: ${session.closed?.message}`);
    };
    let settled: Promise<void> | undefined;
    const settle: Settle = (verdict) => {
      if (settled)
        return Promise.reject(new TypeError("the job is already finished, set aside or given back"));
      if (!isWorking) return Promise.reject(new LostError(path, "it was released"));
      isWorking = false;
      settled = verdict === "giveBack" ? giveBack() : remove(verdict);
      // If the work does not await it, this call reports its failure.
      settled.catch(() => {});
      return settled;
    };

    let result: T;
    let isDone = false;
    try {
      // After a pause, the reply that grants the hold may be too old to prove anything.
      await until(() => signal.aborted || hasEnded || (held && session.isCertain()));
      if (failure) await traced(Promise.reject(signal.reason));
      signal.throwIfAborted();
      if (!held) throw BUSY;
      isWorking = hasWorked = true;
      const isStillHeld = (): boolean => isWorking && isHeld();
      // It is registered before it starts, because the work itself may close the client.
      const working = Promise.resolve().then(() => {
        signal.throwIfAborted();
        return work({ token: held!.token, signal, isHeld: isStillHeld }, held!, settle);
      });
      session.working.add(working);
      result = await working.finally(() => session.working.delete(working));
      if (settled) return await settled.then(() => result);
      isDone = isJob ? !signal.aborted : isHeld();
    } catch (error) {
      // Node's own functions wrap the signal's reason in an `AbortError`.
      throw signal.aborted && (error as Error)?.cause === signal.reason ? signal.reason : error;
    } finally {
      isWorking = false;
      // After work that has blocked for long, only the servers know whether the claim has lasted.
      const isLate = isDone && isJob && !session.isCertain();
      stop(isDone ? "finish" : "giveBack");
      // Otherwise, without a server, the engine completes the release later.
      await until(() => hasEnded || !hasWorked || (isLate ? signal.aborted : !session.isCertain()));
    }
    // A cancellation or a `close()` that comes during the release takes nothing from the work.
    if (!isDone || (signal.reason !== outer?.reason && signal.reason !== session.closed))
      signal.throwIfAborted();
    return result;
  } finally {
    for (const cleanup of cleanups) cleanup();
    // This stops whatever the work has left running.
    controller.abort(new LostError(path, "it was released"));
  }
}

/** Yields the latest of a recipe's updates that `convert` accepts. */
export function follow<T>(
  session: Session,
  path: string,
  spec: unknown,
  convert: (update: Update) => T | false,
  signal?: AbortSignal,
): Stream<T> {
  const stream = new Stream<T>(signal);
  try {
    session.bind(stream);
    stream.onEnd(
      session.start(path, spec, (update) => {
        if (update.type === "failed") return stream.fail(toError(update.error, path));
        const value = convert(update);
        if (value !== false) stream.replace(value);
      }),
    );
  } catch (error) {
    stream.fail(error);
  }
  return stream;
}

/** Waits for a stream's first value, and closes it. */
export async function first<T>(session: Session, stream: Subscription<T>): Promise<T> {
  const { done, value } = await traced(stream.next());
  stream.close();
  if (done) throw session.closed;
  return value;
}

/** Runs a recipe that makes one change. If the client closes first, its outcome is unknown. */
export async function write<T>(
  session: Session,
  path: string,
  spec: unknown,
  convert: (update: Update) => T | false,
  signal?: AbortSignal,
): Promise<T> {
  signal?.throwIfAborted();
  if (session.closed) throw session.closed;
  let stop = (): void => {};
  const result = new Promise<T>((resolve, reject) => {
    stop = session.start(path, spec, (update) => {
      const value = convert(update);
      if (value !== false) resolve(value);
      else if (update.type === "failed") reject(toError(update.error, path));
      else reject(new OutcomeUnknownError(`no reply: ${session.closed?.message}`));
    });
  });
  session.finishBeforeClose(result);
  return abortable(traced(result), signal).finally(stop);
}
