// The module that the build makes from the `engine` crate.

import type { Failure, RawAcl, Response, Update, Verdict } from "../messages.js";

export type Report =
  | { type: "open"; server: number }
  | { type: "send"; frame: Uint8Array }
  | { type: "close" | "expired" }
  | { type: "connected"; server: number; session: bigint }
  | { type: "disconnected"; reason?: string }
  | { type: "fatal"; reason: string }
  | { type: "done"; id: number; response: Response }
  | { type: "failed"; id: number; error: Failure }
  | { type: "recipe"; id: number; update: Update };

export function load(): Promise<unknown>;
export function checkPath(path: string): string | undefined;

export class Engine {
  constructor(servers: number, timeout: number, requestBytes: number, seed: bigint, acl?: RawAcl[]);
  setTime(ms: number): void;
  deadline(): number;
  certainUntil(): number;
  wake(): void;
  ping(): void;
  call(id: number, request: unknown): number;
  withdraw(call: number): boolean;
  receive(frame: Uint8Array): void;
  start(id: number, path: string, spec: unknown): void;
  stop(id: number): void;
  take(queue: number, id: number, name: string): void;
  release(queue: number, id: number, verdict: Verdict): void;
  reports(): Report[];
  free(): void;
}
