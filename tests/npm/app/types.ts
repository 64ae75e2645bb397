// The package's declarations, as a strict application sees them.

import { type Client, type OtterkeeperError, connect } from "otterkeeper";
import { simulate } from "otterkeeper/testing";

const client: Client = await connect({
  servers: "127.0.0.1:8080",
  webSocket: (url) => new WebSocket(url),
});
export const token: bigint = await client.lock("/a", ({ token }) => token);
export const leader: number = await simulate((cluster) => cluster.killLeader());
// @ts-expect-error: a copy has no getters.
void { ...(await client.get("/a")) }.text;
// @ts-expect-error: there is no such mode.
await client.create("/a", "", { mode: "temporary" });
await client.work("/q", (job) => job.text.length, { concurrency: 2, onError: (_, job) => job.name });
await client.elect("/e", ({ signal }) => client.work("/q", (job) => job.giveBack(), { signal }), {
  rejoin: true,
});
// @ts-expect-error: only elections and groups rejoin.
await client.lock("/a", () => {}, { rejoin: true });
// @ts-expect-error: a job has no attempts.
await client.work("/q", (job) => job.attempts);
export const response = new Response((await client.get("/a")).data);
export async function withClient(): Promise<void> {
  const own = await connect({ servers: "127.0.0.1:8080", ca: "PEM" });
  await own[Symbol.asyncDispose]();
}
export function isMissing(error: OtterkeeperError): boolean {
  // @ts-expect-error: there is no such code.
  return error.code === "NO_NOED" || error.code === "NO_NODE";
}
