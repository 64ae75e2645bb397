// Virtual time, and the clients' fake sockets and timers.

import { isNode, process } from "../node.js";
import type { Runtime, Socket, SocketListener } from "../runtime.js";
import type { Simulator } from "../wasm/simulator.js";

/** Unlike a stream of messages, this lets I/O through. Fake timers leave the builtin alone. */
const immediate = process?.getBuiltinModule?.("node:timers").setImmediate;
/** For how many turns of the event loop time stands still for files: a few seconds. */
const FILE_TURNS = 1_000_000;

function isUsingFiles(): boolean {
  return isNode && !!process?.getActiveResourcesInfo?.().some((it) => /^FSReq|CloseReq$/.test(it));
}

export class World {
  /** The faults so far, each with its time. */
  readonly log: string[] = [];
  readonly processes: Process[] = [];
  readonly connections = new Map<number, (frame?: Uint8Array) => void>();
  /** Sorted by time, and then by age. */
  #timers: { at: number; callback(): void }[] = [];
  #simulator?: Simulator;
  #start: number;

  constructor(simulator: Simulator) {
    this.#simulator = simulator;
    this.#start = simulator.now();
  }

  get simulator(): Simulator {
    if (!this.#simulator) throw new Error("the simulation has ended");
    return this.#simulator;
  }

  get hasEnded(): boolean {
    return !this.#simulator;
  }

  note(fault: string): void {
    this.log.push(`${((this.simulator.now() - this.#start) / 1000).toFixed(3)} s: ${fault}`);
  }

  after(ms: number, callback: () => void): () => void {
    const timer = { at: this.simulator.now() + (ms > 0 ? ms : 0), callback };
    const later = this.#timers.findIndex(({ at }) => at > timer.at);
    this.#timers.splice(later < 0 ? Infinity : later, 0, timer);
    return () => (this.#timers = this.#timers.filter((other) => other !== timer));
  }

  async run<T>(test: () => Promise<T>, limit: number): Promise<T> {
    // A message arrives after all pending promise callbacks, and fake timers leave it alone.
    const { port1, port2 } = new MessageChannel();
    const settle = (): Promise<unknown> =>
      new Promise((resolve) => {
        if (immediate) return immediate(resolve);
        port1.onmessage = resolve;
        port2.postMessage(0);
      });
    let isRunning = true;
    const result = new Promise<T>((resolve, reject) => {
      const why = `the test was still waiting after ${limit} ms of virtual time; is it deadlocked, or waiting for real timers or I/O?`;
      this.after(limit, () => reject(new Error(why)));
      test().then(resolve, reject);
    });
    void result.catch(() => {}).then(() => (isRunning = false));
    try {
      let turns = 0;
      for (await settle(); isRunning; await settle()) {
        turns = isUsingFiles() ? turns + 1 : 0;
        // A read from a pipe may never end.
        if (turns === 0 || turns > FILE_TURNS) this.#step();
      }
      return await result;
    } finally {
      port1.close();
      this.simulator.free();
      this.#simulator = undefined;
    }
  }

  #step(): void {
    const connection = this.simulator.run(this.#timers[0]!.at);
    if (connection === undefined) return this.#timers.shift()!.callback();
    const frame = this.simulator.take();
    this.connections.get(connection)?.(frame);
  }
}

/** Passes tasks on in order, or holds them back while it is shut. */
export class Gate {
  #isShut = false;
  #held: (() => void)[] = [];

  constructor(readonly world: World) {}

  pass(task: () => void): void {
    if (this.world.hasEnded) return;
    if (this.#isShut || this.#held.length > 0) this.#held.push(task);
    else task();
  }

  shut(): void {
    this.#isShut = true;
  }

  open(): void {
    this.#isShut = false;
    this.#release();
  }

  /** One task at a time, so that promises settle in between, as they do in an event loop. */
  #release(): void {
    this.world.after(0, () => {
      if (this.#isShut || this.#held.length === 0) return;
      this.#held.shift()!();
      this.#release();
    });
  }
}

/** The runtime of one client, which can be frozen or cut off. */
export class Process implements Runtime {
  readonly cpu: Gate;
  readonly network: Gate;

  constructor(
    readonly world: World,
    readonly name: string,
  ) {
    this.cpu = new Gate(world);
    this.network = new Gate(world);
  }

  now(): number {
    // After the run, no session is certain, so that `close()` returns at once.
    return this.world.hasEnded ? Infinity : this.world.simulator.now();
  }

  timeout(ms: number): AbortSignal {
    const controller = new AbortController();
    this.after(ms, () => controller.abort(new DOMException("signal timed out", "TimeoutError")));
    return controller.signal;
  }

  seed(): bigint {
    return BigInt(this.world.simulator.random() * 2 ** 53);
  }

  after(ms: number, callback: () => void): () => void {
    let isWanted = true;
    const cancel = this.world.after(ms, () => this.cpu.pass(() => isWanted && callback()));
    return () => {
      isWanted = false;
      cancel();
    };
  }

  open(url: string, listener: SocketListener): Socket {
    const { simulator, connections } = this.world;
    const node = Number(/node-(\d)/.exec(url)?.[1]);
    const connection = simulator.connect(node);
    connections.set(connection, (frame) => {
      const deliver = (): void =>
        frame ? listener.message(frame) : listener.closed("the node is down");
      this.network.pass(() => this.cpu.pass(deliver));
    });
    // A connection that was given up during an outage delivers nothing afterwards.
    const send = (frame: Uint8Array): void =>
      this.network.pass(
        () => connections.has(connection) && simulator.send(node, connection, frame),
      );
    return {
      send: (frame) => this.cpu.pass(() => send(frame)),
      close: () => {
        connections.delete(connection);
        this.network.pass(() => simulator.send(node, connection, new Uint8Array()));
      },
    };
  }
}
