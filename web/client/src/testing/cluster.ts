// What a test can do to its cluster and its clients.

import { Client } from "../client.js";
import { type ConnectOptions, connect } from "../connect.js";
import { integer } from "../messages.js";
import { clockOf } from "../runtime.js";
import type { TimeoutClock } from "../types.js";
import { Process, type World } from "./world.js";

const POLL = 20;

export class Cluster {
  /** Virtual time. Unlike a client's clock, it keeps running while that client is frozen. */
  readonly clock: TimeoutClock;
  /** The nodes' IDs, from 1. */
  readonly nodes: readonly number[];
  #world: World;

  /** @internal */
  constructor(world: World, nodes: number) {
    this.#world = world;
    this.clock = clockOf(new Process(world, "the test"));
    this.nodes = Array.from({ length: nodes }, (_, index) => index + 1);
  }

  /** The faults so far, each with its time. */
  get log(): readonly string[] {
    return this.#world.log;
  }

  /** Options for code that calls `connect` itself. Each call stands for another process. */
  options(): ConnectOptions {
    const runtime = new Process(this.#world, `client ${this.#world.processes.length + 1}`);
    this.#world.processes.push(runtime);
    return { servers: this.nodes.map((id) => `node-${id}`), runtime };
  }

  connect(options: Partial<ConnectOptions> = {}): Promise<Client> {
    return connect({ ...this.options(), ...options });
  }

  /** Lets virtual time pass. */
  advance(ms: number): Promise<void> {
    return this.clock.sleep(ms);
  }

  /** Like `Math.random`, but determined by the seed. */
  random(): number {
    return this.#world.simulator.random();
  }

  /** Waits until there is a leader, and returns its ID. */
  async leader(): Promise<number> {
    for (;;) {
      const leader = this.#world.simulator.leader();
      if (leader) return leader;
      await this.advance(POLL);
    }
  }

  /** Returns the ID of the node that it killed. */
  async killLeader(): Promise<number> {
    const leader = await this.leader();
    this.kill(leader);
    return leader;
  }

  kill(node: number): void {
    this.#world.simulator.kill(this.#node(node));
    this.#world.note(`kill node ${node}`);
  }

  restart(node: number): void {
    this.#world.simulator.restart(this.#node(node));
    this.#world.note(`restart node ${node}`);
  }

  /** Cuts each group of nodes off from all others. Clients still reach every node. */
  partition(...groups: number[][]): void {
    groups.flat().forEach((node) => this.#node(node));
    for (const from of this.nodes) {
      for (const to of this.nodes) {
        if (groups.some((group) => group.includes(from) !== group.includes(to)))
          this.#world.simulator.cut(from, to);
      }
    }
    this.#world.note(`partition ${groups.join(" | ")}`);
  }

  /** Ends all faults: of the network, the nodes and the clients. */
  heal(): void {
    this.#world.simulator.heal();
    for (const node of this.nodes) this.#world.simulator.restart(node);
    for (const { cpu, network } of this.#world.processes) {
      cpu.open();
      network.open();
    }
    this.#world.note("heal");
  }

  /** Stops a client's messages and its `clock.sleep`, as a long pause of its process does. */
  freeze(client: Client): void {
    this.#process(client, "freeze").cpu.shut();
  }

  thaw(client: Client): void {
    this.#process(client, "thaw").cpu.open();
  }

  /** Silences a client's network. The client keeps running. */
  disconnect(client: Client): void {
    this.#process(client, "disconnect").network.shut();
  }

  reconnect(client: Client): void {
    this.#process(client, "reconnect").network.open();
  }

  /** Expires a client's session without warning. The client finds out when it next reconnects. */
  async expire(client: Client): Promise<void> {
    this.#process(client, "expire");
    const session = client.sessionId;
    while (!this.#world.simulator.expire(session)) await this.advance(POLL);
  }

  #node(node: number): number {
    return integer("a node", node, 1, this.nodes.length);
  }

  #process(client: Client, fault: string): Process {
    const process = this.#world.processes.find((it) => it === Client.runtimeOf(client));
    if (!process) throw new TypeError("the client does not belong to this cluster");
    this.#world.note(`${fault} ${process.name}`);
    return process;
  }
}
