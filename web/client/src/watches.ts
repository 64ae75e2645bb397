// Persistent watches. A connection has one of each kind on a path, so subscriptions share them.

import { OtterkeeperError } from "./errors.js";
import { EVENTS, type RawEvent } from "./messages.js";
import { type Session, requirePath } from "./session.js";
import type { WatchEvent } from "./types.js";
import { Stream, abortable } from "./waiting.js";

/** Beyond this many unread events, an overflow replaces them. */
const UNREAD = 100_000;
/** The pause before a throttled attempt to restore a watch is repeated. */
const THROTTLED_PAUSE = 250;

type Mode = "Persistent" | "Recursive";

export class Watches {
  #users = new Map<string, number>();
  /** The subscriptions, by the mode and the path of their watch. */
  #receivers = new Map<string, Set<(event: RawEvent) => void>>();

  constructor(readonly session: Session) {
    session.onWatch = (event) => this.#route(event);
  }

  #route(event: RawEvent): void {
    // Before an overflow, the server guesses some events, which may have been delivered already.
    if (event.zxid === 0n) return;
    const deliver = (mode: Mode, path: string): void =>
      this.#receivers.get(mode + path)?.forEach((receive) => receive(event));
    deliver("Persistent", event.path);
    if (event.kind === "NodeChildrenChanged") return;
    for (let path = event.path; path.length > 1; path = path.slice(0, path.lastIndexOf("/")))
      deliver("Recursive", path);
    deliver("Recursive", "/");
  }

  /** Returns a function that ends the subscription. */
  #subscribe(key: string, receive: (event: RawEvent) => void): () => void {
    const receivers = this.#receivers.get(key) ?? new Set();
    this.#receivers.set(key, receivers.add(receive));
    return () => receivers.delete(receive) && receivers.size === 0 && this.#receivers.delete(key);
  }

  /** Counts a user of a watch. The returned function removes the watch after its last user. */
  retain(path: string, mode: Mode): () => void {
    const key = mode + path;
    this.#users.set(key, (this.#users.get(key) ?? 0) + 1);
    return () => {
      const left = this.#users.get(key)! - 1;
      this.#users.set(key, left);
      if (left > 0) return;
      this.#users.delete(key);
      // The watch may have ended with its session.
      this.session.callNow({ RemoveWatches: { path, kind: mode } }, path).catch(() => {});
    };
  }

  async open(path: string, mode: Mode, signal?: AbortSignal): Promise<Stream<WatchEvent>> {
    requirePath(path);
    const stream = new Stream<WatchEvent>(signal);
    const overflow = { type: "overflow", path } as const;
    const add = (): Promise<unknown> =>
      abortable(this.session.callNow({ AddWatch: { path, mode } }, path), signal);
    let isLost = false;
    let isOpen = true;
    const restore = (): void => {
      isLost = false;
      // The overflow comes once the watch is back, so that reading again leaves no gap.
      add().then(
        () => stream.push(overflow),
        (error) => {
          const code = error instanceof OtterkeeperError && error.code;
          if (code === "OUTCOME_UNKNOWN" && isOpen) restore();
          else if (code === "THROTTLED_OP")
            this.session.runtime.after(THROTTLED_PAUSE, () => isOpen && restore());
          else if (code !== "SESSION_EXPIRED") stream.fail(error);
        },
      );
    };
    this.session.bind(stream);
    stream.onEnd(() => (isOpen = false));
    stream.onEnd(
      this.#subscribe(mode + path, ({ kind, ...event }) => {
        if (stream.size < UNREAD) stream.push({ type: EVENTS[kind], ...event });
        else stream.replace(overflow);
      }),
    );
    stream.onEnd(
      this.session.listen((notice) => {
        if (notice.type === "expired") isLost = true;
        else if (notice.type === "connected" && isLost) restore();
        else if (notice.type === "missed" && notice.path === path) restore();
      }),
    );
    stream.onEnd(this.retain(path, mode));
    await add().catch((error) => {
      stream.close();
      throw error;
    });
    return stream;
  }
}
