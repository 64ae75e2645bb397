// The module that the build makes from the `simulator` crate.

export function load(): Promise<unknown>;

export class Simulator {
  constructor(nodes: number, seed: bigint);
  now(): number;
  random(): number;
  run(until: number): number | undefined;
  take(): Uint8Array | undefined;
  connect(node: number): number;
  send(node: number, connection: number, frame: Uint8Array): void;
  leader(): number | undefined;
  kill(node: number): void;
  restart(node: number): void;
  cut(from: number, to: number): void;
  heal(): void;
  expire(session: bigint): boolean;
  free(): void;
}
