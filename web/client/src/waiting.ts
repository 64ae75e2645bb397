// Promises and async iterators that an `AbortSignal` can end.

import type { Subscription } from "./types.js";

/** All calls share one event listener per signal, because Node warns of more than ten. */
const listeners = new WeakMap<AbortSignal, Set<() => void>>();

function notifyAll(this: AbortSignal): void {
  for (const notify of listeners.get(this) ?? []) notify();
}

/** Calls `listener` when the signal aborts. Returns a function that stops listening. */
export function onAbort(
  signal: AbortSignal | undefined,
  listener: (reason: unknown) => void,
): () => void {
  if (!signal) return () => {};
  signal.throwIfAborted();
  const notify = (): void => listener(signal.reason);
  const all = listeners.get(signal) ?? new Set();
  if (all.size === 0) signal.addEventListener("abort", notifyAll, { once: true });
  listeners.set(signal, all.add(notify));
  return () => {
    if (all.delete(notify) && all.size === 0) signal.removeEventListener("abort", notifyAll);
  };
}

export function abortable<T>(promise: Promise<T>, signal?: AbortSignal): Promise<T> {
  if (!signal) return promise;
  return new Promise((resolve, reject) => {
    const settled = promise.then(resolve, reject);
    void settled.then(onAbort(signal, reject));
  });
}

/** Buffers values until they are read. */
export class Stream<T> implements Subscription<T> {
  #values = new Map<number, T>();
  #read = 0;
  #readers: (() => void)[] = [];
  #cleanups: (() => void)[] = [];
  #error?: { reason: unknown };
  #isOpen = true;

  constructor(signal?: AbortSignal) {
    this.onEnd(onAbort(signal, (reason) => this.fail(reason)));
  }

  get size(): number {
    return this.#values.size;
  }

  onEnd(cleanup: () => void): void {
    if (this.#isOpen) this.#cleanups.push(cleanup);
    else cleanup();
  }

  push(value: T): void {
    if (this.#isOpen) this.#values.set(this.#read + this.size, value);
    this.#readers.shift()?.();
  }

  /** Pushes a value that makes the unread ones obsolete. */
  replace(value: T): void {
    this.#values.clear();
    this.push(value);
  }

  fail(reason: unknown): void {
    if (this.#isOpen) this.#error = { reason };
    this.close();
  }

  close(): void {
    this.#isOpen = false;
    this.#values.clear();
    for (const call of [...this.#cleanups.splice(0), ...this.#readers.splice(0)]) call();
  }

  /** Ends in the same way as `other`, if that has ended. */
  endIfEnded(other: Stream<never>): void {
    if (other.#error) this.fail(other.#error.reason);
    else if (!other.#isOpen) this.close();
  }

  throwIfFailed(): void {
    if (this.#error) throw this.#error.reason;
  }

  async next(): Promise<IteratorResult<T, undefined>> {
    while (this.#isOpen && this.size === 0)
      await new Promise<void>((wake) => this.#readers.push(wake));
    this.throwIfFailed();
    if (!this.#isOpen) return { done: true, value: undefined };
    const value = this.#values.get(this.#read) as T;
    this.#values.delete(this.#read++);
    return { done: false, value };
  }

  async return(): Promise<IteratorResult<T, undefined>> {
    this.close();
    return { done: true, value: undefined };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}
