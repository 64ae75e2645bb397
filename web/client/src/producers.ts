// Stores a client's entries for each queue in the order of the calls, several in a transaction.

import { OutcomeUnknownError, traced } from "./errors.js";
import { toError } from "./messages.js";
import { type Session, requirePath } from "./session.js";
import { abortable, onAbort } from "./waiting.js";

interface Put {
  priority: number;
  data: Uint8Array;
  signal?: AbortSignal;
  resolve(name: string): void;
  reject(error: unknown): void;
}

export class Producers {
  /** The calls that wait for the current batch of their queue. */
  #waiting = new Map<string, Put[]>();

  constructor(readonly session: Session) {}

  put(path: string, priority: number, data: Uint8Array, signal?: AbortSignal): Promise<string> {
    signal?.throwIfAborted();
    if (this.session.closed) throw this.session.closed;
    requirePath(path);
    const name = new Promise<string>((resolve, reject) => {
      const put = { priority, data, signal, resolve, reject };
      const waiting = this.#waiting.get(path);
      if (waiting) waiting.push(put);
      else this.session.finishBeforeClose(this.#serve(path, [put]));
    });
    return abortable(traced(name), signal);
  }

  async #serve(path: string, waiting: Put[]): Promise<void> {
    this.#waiting.set(path, waiting);
    // Calls of the same tick share the first batch.
    await Promise.resolve();
    while (waiting.length > 0) {
      const batch = waiting.splice(0).filter((put) => !put.signal?.aborted);
      if (this.session.isFreed) batch.forEach((put) => put.reject(this.session.closed));
      else if (batch.length > 0) await this.#store(path, batch);
    }
    this.#waiting.delete(path);
  }

  async #store(path: string, batch: Put[]): Promise<void> {
    let answered = 0;
    const cleanups: (() => void)[] = [];
    await new Promise<void>((end) => {
      const values = batch.map((put) => [put.priority, put.data]);
      const stop = this.session.start(path, { Put: { values } }, (update) => {
        if (update.type === "stored") batch[answered++]!.resolve(update.name);
        if (update.type === "failed") batch[answered++]!.reject(toError(update.error, path));
        if (update.type === "ended") end();
      });
      // Values that nobody waits for are not carried into a later session.
      const signals = new Set(batch.map((put) => put.signal));
      const leave = (signal?: AbortSignal): void => {
        signals.delete(signal);
        if (signals.size === 0) stop();
      };
      for (const signal of signals) cleanups.push(onAbort(signal, () => leave(signal)));
    });
    for (const cleanup of cleanups) cleanup();
    for (const put of batch.slice(answered))
      put.reject(new OutcomeUnknownError(`no reply: ${this.session.closed?.message}`));
  }
}
