// The loop around `elect` and `join` that a long-running candidate or member needs.

import { LostError } from "./errors.js";
import type { Hold, Work } from "./types.js";

/**
 * Repeats `attempt`, which runs `work` while it holds `path`, after each loss. An attempt ends only
 * after its callback has. `signals` are the ones with which the caller can stop it.
 */
export async function repeatAfterLoss<T, Given extends Hold>(
  path: string,
  attempt: (work: Work<T, Given>) => Promise<T>,
  work: Work<T, Given>,
  signals: (AbortSignal | undefined)[],
): Promise<T> {
  for (;;) {
    // A callback that is cut short may throw anything.
    let wasCutShort = false;
    try {
      return await attempt(async (hold) => {
        try {
          return await work(hold);
        } catch (error) {
          wasCutShort = !hold.isHeld();
          throw error;
        }
      });
    } catch (error) {
      const isLoss = error instanceof LostError && error.path === path;
      if (!isLoss && !wasCutShort) throw error;
      for (const signal of signals) signal?.throwIfAborted();
    }
  }
}
