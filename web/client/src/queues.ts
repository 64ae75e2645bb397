// Runs one dispatcher in the engine for each queue that has workers.

import { ConnectionError } from "./errors.js";
import { Bytes, type Verdict } from "./messages.js";
import { type Start, hold } from "./recipes.js";
import { type Session, requirePath } from "./session.js";
import type { ClaimedJob, WaitOptions } from "./types.js";

/** How long the listing and the watch outlive the last worker, who usually comes right back. */
const LINGER = 1000;

/** What has been decided about a job so far. */
export interface Claim {
  verdict?: Verdict;
  /** Settles when the verdict has been carried out, or has failed. */
  settled?: Promise<void>;
}

interface Queue {
  id: number;
  workers: number;
  stop(): void;
  cancelStop?(): void;
}

export class Queues {
  #queues = new Map<string, Queue>();
  /** Each call of `take`, by what stops its wait. */
  #calls = new Map<AbortController, Promise<unknown>>();
  /** Resolve when the engine is done with a worker, which can be after its call has ended. */
  #workers = new Set<Promise<void>>();
  #draining?: Error;

  constructor(readonly session: Session) {
    session.listen(({ type }) => {
      if (type === "closed") this.#queues.forEach((queue) => queue.cancelStop?.());
    });
  }

  async take<T>(
    path: string,
    work: (job: ClaimedJob, claim: Claim) => T | Promise<T>,
    options: WaitOptions,
  ): Promise<T> {
    requirePath(path);
    if (this.#draining) throw this.#draining;
    const wait = new AbortController();
    const call = hold(
      this.session,
      path,
      this.#worker(path, options.name ?? ""),
      (held, { data, name }, settle) => {
        const claim: Claim = {};
        const decide = (verdict: Verdict) => (): Promise<void> => {
          const settled = settle(verdict);
          if (!claim.verdict) Object.assign(claim, { verdict, settled });
          return settled;
        };
        const job = Object.assign(new Bytes(data), held, {
          name,
          finish: decide("finish"),
          setAside: decide("setAside"),
          giveBack: decide("giveBack"),
        });
        return work(job, claim);
      },
      { signal: options.signal, waitSignals: [options.waitSignal, wait.signal], isJob: true },
    );
    this.#calls.set(wait, call);
    try {
      return await call;
    } finally {
      this.#calls.delete(wait);
    }
  }

  /** Stops handing out entries, and waits for the running jobs. */
  async drain(): Promise<void> {
    this.#draining ??= new ConnectionError("CLOSED", "the client is shutting down");
    for (const wait of this.#calls.keys()) wait.abort(this.#draining);
    await Promise.allSettled([...this.#calls.values(), ...this.#workers]);
  }

  #worker(path: string, name: string): Start {
    const { session } = this;
    return (listener) => {
      const queue = this.#queues.get(path) ?? this.#open(path);
      queue.cancelStop?.();
      queue.workers++;
      let end: () => void;
      const ended = new Promise<void>((resolve) => (end = resolve));
      this.#workers.add(ended);
      const id = session.register(
        (engine, id) => engine.take(queue.id, id, name),
        (update) => {
          listener(update);
          if (update.type !== "ended") return;
          end();
          this.#workers.delete(ended);
          session.working.delete(ended);
          if (--queue.workers === 0 && !session.closed)
            queue.cancelStop = session.runtime.after(LINGER, queue.stop);
        },
      );
      return (verdict) => {
        // The verdict may wait for its batch, and `close()` must not overtake it.
        if (this.#workers.has(ended)) session.working.add(ended);
        session.run((engine) => engine.release(queue.id, id, verdict));
      };
    };
  }

  #open(path: string): Queue {
    const id = this.session.register(
      (engine, id) => engine.start(id, path, "Queue"),
      () => {},
    );
    const stop = (): void => {
      this.#queues.delete(path);
      this.session.run((engine) => engine.stop(id));
    };
    const queue = { id, workers: 0, stop };
    this.#queues.set(path, queue);
    return queue;
  }
}
