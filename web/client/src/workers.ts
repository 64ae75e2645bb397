// The loop around `take` that a queue's consumer needs.

import { ConnectionError, LostError, OutcomeUnknownError, RequestError } from "./errors.js";
import { integer } from "./messages.js";
import type { Claim, Queues } from "./queues.js";
import type { ClaimedJob, WorkOptions } from "./types.js";
import { abortable, onAbort } from "./waiting.js";

const MOST_WORKERS = 10_000;
/** How often a job goes back because its handler was throttled, before it is set aside. */
const THROTTLED_RETRIES = 2;
/** How long stopped work waits for the servers to confirm what has become of a job. */
const CONFIRMATION_LIMIT = 5000;

export async function runWorkers(
  queues: Queues,
  path: string,
  handler: (job: ClaimedJob) => unknown,
  {
    concurrency = 1,
    name,
    signal,
    waitSignal,
    onError = (error, job) => console.error(`${path}: ${job.name} failed:`, error),
    onGiveBack = (reason, job) => console.error(`${path}: ${job.name} goes back:`, String(reason)),
  }: WorkOptions,
): Promise<void> {
  // Calling anything else would throw, and set the whole queue aside.
  if ([handler, onError, onGiveBack].some((callback) => typeof callback !== "function"))
    throw new TypeError("the handler, onError and onGiveBack must be functions");
  const length = integer("concurrency", concurrency, 1, MOST_WORKERS);
  if (signal?.aborted || waitSignal?.aborted) return;
  const { session } = queues;
  const stopper = new AbortController();
  const stopped = stopper.signal;
  const stop = (): void => stopper.abort();
  const errors: unknown[] = [];
  const throttled = new ThrottledJobs();
  const entries = `${path.replace(/\/$/, "")}/entries/`;

  /** Runs the handler and gives a verdict, unless the job is cut short. Returns what it threw. */
  async function handle(job: ClaimedJob, claim: Claim): Promise<unknown> {
    const { outages } = session;
    try {
      await handler(job);
      if (!claim.verdict && !job.signal.aborted) void job.finish();
    } catch (error) {
      // The error may only be the abort's echo.
      if (job.signal.aborted) return undefined;
      const isExcused = (): boolean => session.outages > outages || throttled.mayRetry(job.name, error);
      if (!claim.verdict && isExcused()) void job.giveBack();
      else await onError(error, job);
      if (!claim.verdict) void job.setAside();
      return error;
    }
  }

  /** An outage must not keep stopped work from ending. */
  async function confirm(settled: Promise<void>): Promise<void> {
    try {
      await abortable(settled, stopped);
    } catch (error) {
      if (!isReasonOf(stopped, error)) throw error;
      const limit = session.runtime.timeout(CONFIRMATION_LIMIT);
      await abortable(settled, limit).catch((error) => {
        throw isReasonOf(limit, error) ? new OutcomeUnknownError("no server has replied") : error;
      });
    }
  }

  async function run(job: ClaimedJob, claim: Claim): Promise<void> {
    let thrown: unknown;
    try {
      thrown = await handle(job, claim);
    } catch (error) {
      errors.push((thrown = error));
      stop();
    }
    try {
      // Without a verdict, `take` returns the entry to the queue.
      if (!claim.settled) throw thrown ?? job.signal.reason;
      await confirm(claim.settled);
    } catch (error) {
      await onGiveBack(error, job);
      throw error;
    }
    if (claim.verdict === "giveBack") await onGiveBack(thrown ?? "the handler gave it back", job);
    else throttled.forget(job.name);
  }

  async function worker(): Promise<void> {
    while (!stopped.aborted) {
      try {
        await queues.take(path, run, { name, signal, waitSignal: stopped });
      } catch (error) {
        if (error instanceof LostError || error instanceof OutcomeUnknownError) continue;
        // The entry has got a child, so it is skipped from now on.
        if (error instanceof RequestError && error.code === "NOT_EMPTY") continue;
        if (error instanceof RequestError && error.code === "NO_AUTH" && error.path?.startsWith(entries)) {
          console.error(`${error.path} is skipped: this client may not read it`);
          continue;
        }
        const isStop = isReasonOf(stopped, error) || isReasonOf(signal, error);
        if (!isStop && !(error instanceof ConnectionError)) errors.push(error);
        stop();
      }
    }
  }

  const cleanups = [
    session.listen((notice) => {
      if (notice.type === "closed" && notice.hasFailed) errors.push(notice.error);
    }),
  ];
  try {
    for (const outer of [signal, waitSignal]) cleanups.push(onAbort(outer, stop));
    await Promise.all(Array.from({ length }, worker));
  } finally {
    for (const cleanup of cleanups) cleanup();
  }
  if (errors.length > 0) throw errors[0];
}

function isReasonOf(signal: AbortSignal | undefined, error: unknown): boolean {
  return signal?.aborted === true && error === signal.reason;
}

/** Counts how often each job's handler was throttled. The worker's own claims share that limit. */
class ThrottledJobs {
  #counts = new Map<string, number>();

  mayRetry(name: string, error: unknown): boolean {
    const isThrottled = [error, (error as Error | undefined)?.cause].some(
      (cause) => cause instanceof RequestError && cause.code === "THROTTLED_OP",
    );
    const count = this.#counts.get(name) ?? 0;
    if (!isThrottled || count === THROTTLED_RETRIES) return false;
    this.#counts.set(name, count + 1);
    // Jobs that other clients have finished would stay forever. The oldest comes first.
    if (this.#counts.size > 2 * MOST_WORKERS) this.forget(this.#counts.keys().next().value!);
    return true;
  }

  forget(name: string): void {
    this.#counts.delete(name);
  }
}
