// The three shapes of a recipe: it holds something, has one result, or follows changes.

import { LostError } from "./errors.js";
import { type Update, toError } from "./messages.js";
import type { Session } from "./session.js";
import type { Hold } from "./types.js";
import { Stream, onAbort } from "./waiting.js";

const UNCERTAIN = "the session may have expired";

/** Runs `work` while a recipe holds something, and releases that on every path. */
export async function hold<T>(
  session: Session,
  path: string,
  spec: unknown,
  work: (hold: Hold, data: Uint8Array) => T | Promise<T>,
  outer?: AbortSignal,
): Promise<T> {
  const controller = new AbortController();
  const { signal } = controller;
  let held: { token: bigint; data: Uint8Array } | undefined;
  let isWorking = false;
  let hasEnded = false;
  let wake = (): void => {};
  const until = async (isMet: () => unknown): Promise<void> => {
    while (!isMet()) await new Promise<void>((resolve) => (wake = resolve));
  };
  const isHeld = (): boolean => {
    if (!session.isCertain()) controller.abort(new LostError(path, UNCERTAIN));
    return !signal.aborted;
  };

  const cleanups = [
    onAbort(outer, (reason) => {
      controller.abort(reason);
      wake();
    }),
  ];
  try {
    cleanups.push(
      session.listen((notice) => {
        if (notice.type === "closed") controller.abort(notice.error);
        if (notice.type === "suspended" && isWorking) isHeld();
        wake();
      }),
    );
    const stop = session.start(path, spec, (update) => {
      if (update.type === "held") held = update;
      if (update.type === "lost")
        controller.abort(new LostError(path, "its znode or its session is gone"));
      if (update.type === "failed") controller.abort(toError(update.error, path));
      hasEnded = update.type === "ended";
      wake();
    });

    let result: T;
    let isDone = false;
    try {
      // After a pause, the reply that grants the hold may be too old to prove anything.
      await until(() => signal.aborted || (held && session.isCertain()));
      signal.throwIfAborted();
      isWorking = true;
      const isStillHeld = (): boolean => isWorking && isHeld();
      // It is registered before it starts, because the work itself may close the client.
      const working = Promise.resolve().then(() => {
        signal.throwIfAborted();
        return work({ token: held!.token, signal, isHeld: isStillHeld }, held!.data);
      });
      session.working.add(working);
      result = await working.finally(() => session.working.delete(working));
      isDone = isHeld();
    } catch (error) {
      // Node's own functions wrap the signal's reason in an `AbortError`.
      throw signal.aborted && (error as Error)?.cause === signal.reason ? signal.reason : error;
    } finally {
      const hasWorked = isWorking;
      isWorking = false;
      stop(isDone);
      // Without a server, the engine completes the release later.
      await until(() => hasEnded || !hasWorked || !session.isCertain());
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
    stream.onEnd(session.listen((notice) => notice.type === "closed" && stream.close()));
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
export async function first<T>(session: Session, stream: AsyncIterable<T>): Promise<T> {
  for await (const value of stream) return value;
  throw session.closed;
}
