// The loop around `take` that a queue's consumer needs.

import { ConnectionError, LostError, OutcomeUnknownError } from "./errors.js";
import { integer } from "./messages.js";
import type { Queues } from "./queues.js";
import type { Job, WorkOptions } from "./types.js";

const MOST_WORKERS = 10_000;

export async function runWorkers(
  queues: Queues,
  path: string,
  handler: (job: Job) => unknown,
  {
    concurrency = 1,
    name,
    onError = (error, job) => console.error(`${path}: ${job.name} failed:`, error),
  }: WorkOptions,
): Promise<void> {
  // Calling anything else would throw, and set the whole queue aside.
  if (typeof handler !== "function" || typeof onError !== "function")
    throw new TypeError("the handler and onError must be functions");
  const length = integer("concurrency", concurrency, 1, MOST_WORKERS);
  // One each, because Node warns of a signal with many listeners.
  const waits = Array.from({ length }, () => new AbortController());
  const errors: unknown[] = [];
  const stop = (): void => waits.splice(0).forEach((wait) => wait.abort());
  const stopListening = queues.session.listen((notice) => {
    if (notice.type === "closed" && notice.hasFailed) errors.push(notice.error);
  });

  async function run(job: Job): Promise<void> {
    try {
      await handler(job);
    } catch (error) {
      const isHeld = job.isHeld();
      // The error may only be the abort's echo, so `take` returns the entry to the queue.
      if (job.signal.aborted) return;
      await onError(error, job);
      // Otherwise the handler has finished the job or set it aside already.
      if (isHeld) await job.setAside();
    }
  }

  async function worker({ signal }: AbortController): Promise<void> {
    while (!signal.aborted) {
      try {
        await queues.take(path, run, { name, waitSignal: signal });
      } catch (error) {
        if (error instanceof LostError || error instanceof OutcomeUnknownError) continue;
        const isStopped = signal.aborted && error === signal.reason;
        if (!isStopped && !(error instanceof ConnectionError)) errors.push(error);
        stop();
      }
    }
  }

  await Promise.all([...waits].map(worker));
  stopListening();
  if (errors.length > 0) throw errors[0];
}
