// Helpers for tests on the simulator.

import { test } from "node:test";
import { simulate } from "otterkeeper/testing";

export const simulated = (name, body) =>
  test(name, () =>
    simulate(async (cluster) => body(await cluster.connect(), await cluster.connect(), cluster)),
  );
export const next = async (subscription) => (await subscription.next()).value;
export const times = (count, start) => Array.from({ length: count }, (_, index) => start(index));
export const latest = { linearizable: true };
