// Jest without any configuration.
/* global expect, jest, test */

const { connect } = require("otterkeeper");
const { simulate } = require("otterkeeper/testing");

jest.setTimeout(60_000);
jest.useFakeTimers();

async function lock(client) {
  expect(await client.lock("/jest", ({ token }) => token > 0n)).toBe(true);
  await client.enqueue("/jest-queue", "job");
  expect(await client.take("/jest-queue", ({ text }) => text)).toBe("job");
  await client.close();
}

test("a real server", async () => lock(await connect({ servers: process.env.SERVERS })));
test("the kit", () => simulate(async (cluster) => lock(await cluster.connect())));
