// Follows znodes: as events of a persistent watch, or as a copy of a subtree.

import { traced } from "./errors.js";
import { Bytes, EVENTS, signalOf, toError, toStat } from "./messages.js";
import type { Listener, Session } from "./session.js";
import type { FollowOptions, TreeCache, TreeChange, WatchEvent, Znode } from "./types.js";
import { Stream, onAbort } from "./waiting.js";

/** Beyond this many unread events, an overflow replaces them. */
const UNREAD = 100_000;

/** Runs a recipe until `stream` ends. Resolves after the recipe's first update. */
async function start<T>(
  session: Session,
  path: string,
  spec: unknown,
  stream: Stream<T>,
  waitSignal: AbortSignal | undefined,
  listener: Listener,
): Promise<void> {
  let hasStarted = false;
  const stopWaiting = onAbort(waitSignal, (reason) => stream.fail(reason));
  try {
    await new Promise<void>((resolve) => {
      session.bind(stream);
      stream.onEnd(resolve);
      stream.onEnd(
        session.start(path, spec, (update) => {
          if (update.type === "failed") return stream.fail(toError(update.error, path));
          if (update.type === "ended") return;
          listener(update);
          hasStarted = true;
          resolve();
        }),
      );
    });
  } catch (error) {
    stream.fail(error);
  }
  stopWaiting();
  if (hasStarted) return;
  await traced(stream.next());
  throw session.closed;
}

export async function watch(
  session: Session,
  path: string,
  isRecursive: boolean,
  { signal, waitSignal }: FollowOptions,
): Promise<Stream<WatchEvent>> {
  const stream = new Stream<WatchEvent>(signal);
  const overflow = { type: "overflow", path } as const;
  const spec = { Watch: isRecursive ? "Recursive" : "Persistent" };
  await start(session, path, spec, stream, waitSignal, (update) => {
    if (stream.size >= UNREAD) stream.replace(overflow);
    else if (update.type === "overflow") stream.push(overflow);
    else if (update.type === "watch") {
      const { kind, ...event } = update.event;
      stream.push({ type: EVENTS[kind], ...event });
    }
  });
  return stream;
}

export async function cache(
  session: Session,
  root: string,
  { signal, waitSignal }: FollowOptions,
): Promise<TreeCache> {
  // It has no values, and only stands for the time during which the cache is kept up to date.
  const running = new Stream<never>(signal);
  const znodes = new Map<string, Znode>();
  const readers = new Set<Stream<TreeChange>>();
  const report = (change: TreeChange): void => readers.forEach((reader) => reader.push(change));
  running.onEnd(() => readers.forEach((reader) => reader.endIfEnded(running)));
  await start(session, root, "Cache", running, waitSignal, (update) => {
    if (update.type === "removed") {
      const { path } = update;
      report({ type: "removed", path, znode: znodes.get(path)! });
      znodes.delete(path);
    } else if (update.type === "znodes") {
      for (const [path, data, stat] of update.znodes) {
        const znode = Object.assign(new Bytes(data), { stat: toStat(stat) });
        report({ type: znodes.has(path) ? "changed" : "added", path, znode });
        znodes.set(path, znode);
      }
    }
  });
  return {
    get znodes() {
      running.throwIfFailed();
      return znodes;
    },
    changes(options) {
      const reader = new Stream<TreeChange>(signalOf(options));
      readers.add(reader);
      reader.onEnd(() => readers.delete(reader));
      reader.endIfEnded(running);
      return reader;
    },
    close: () => running.close(),
  };
}
