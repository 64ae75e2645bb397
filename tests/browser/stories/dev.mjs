// The four actions on real processes, under `otterkeeper dev`.
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";

import { lease, startDev } from "../../javascript/servers.mjs";
import { test } from "../support/suite.mjs";
import { LIMIT, drop, inSight, leader, says, serve, until } from "../support/tab.mjs";

const isAlive = (pid) => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

export function dev({ browser }) {
  test("Real says that the nodes are being built, and then offers them without a reload", async (story) => {
    const { ports, release } = await lease(7);
    const preview = createServer((request, response) => (request.url === "/place.txt" ? response.end("building") : serve(request, response)));
    await once(preview.listen(ports[0], "127.0.0.1").unref(), "listening");
    const context = await browser().newContext({ locale: "en-GB", panels: "" });
    story.after(() => Promise.all([context.close(), release()]));
    const page = await context.newPage();
    page.setDefaultTimeout(LIMIT);
    await page.goto(`http://127.0.0.1:${ports[0]}/`);
    await page.getByTestId("live-building").getByText("building").waitFor();
    const { id } = await leader(page);
    await page.getByTestId("kill-leader").click();
    await page.evaluate(() => { globalThis.isFirstLoad = true; });

    preview.close().closeAllConnections();
    const flags = ["--page-port", String(ports[0]), "--http", `127.0.0.1:${ports[1]}`, "--zk", `127.0.0.1:${ports[4]}`];
    const supervisor = startDev(flags);
    story.after(() => supervisor.stop("SIGINT"));
    await page.getByTestId("live-cluster").waitFor();
    assert.equal(await page.getByTestId(`node-${id}`).getAttribute("data-role"), "down", "the simulation goes on");
    await page.getByTestId("live-cluster").click();
    await says(page, "3 real processes");
    assert.ok(await page.evaluate(() => globalThis.isFirstLoad));
  });

  test("under dev the buttons kill, split and heal real processes", async (story) => {
    const { ports, release } = await lease(7);
    const [http, zk] = [ports[1], ports[4]].map((port) => `127.0.0.1:${port}`);
    const flags = ["--page-port", String(ports[0]), "--http", http, "--zk", zk];
    const supervisor = startDev(flags);
    const context = await browser().newContext({ viewport: { width: 1280, height: 800 }, locale: "en-GB", panels: "" });
    story.after(async () => {
      await context.close();
      await supervisor.stop("SIGINT");
      await release();
    });
    const home = `http://127.0.0.1:${ports[0]}/`;
    const status = () => fetch(`${home}api/v1/dev`).then((reply) => reply.json(), () => undefined);
    await until(status, (it) => it?.nodes.some(({ role }) => role === "leader"), "a leader");

    // The browser logs each stream that a killed node breaks, so only script errors count here.
    const [page, errors] = [await context.newPage(), []];
    page.on("pageerror", (error) => errors.push(String(error))).setDefaultTimeout(LIMIT);
    await page.goto(home);
    await says(page, "in your browser");
    // The way there may lead through the lessons.
    await page.getByTestId("learn").click();
    await page.getByTestId("live-cluster").click();
    await says(page, "3 real processes");
    assert.equal((await status()).demo, null, "nothing is written unasked");
    await drop(page, readFileSync(new URL("../incident.flight", import.meta.url)));
    await page.getByTestId("recorded").waitFor();
    await page.getByTestId("live-cluster").click();
    await page.getByTestId("demo").click();
    await page.getByTestId("demo-count").getByText(/[1-9]\d* confirmed/).waitFor();

    const first = await leader(page);
    const { pid } = (await status()).nodes[first.id - 1];
    await page.getByTestId("kill-leader").getByText(`kill -9 ${pid}`).click();
    await until(() => isAlive(pid), (alive) => !alive, "the process to die");
    await says(page, "none was lost");
    await page.getByTestId("demo-fault").getByText(new RegExp(`Node ${first.id} killed. Longest pause: \\d+ ms`)).waitFor();
    const colours = () => page.locator(".bars i[class]").evaluateAll((bars) => new Set(bars.map((bar) => getComputedStyle(bar).backgroundColor)).size);
    await until(colours, (count) => 2 <= count, "bars in the colours of both terms");
    await page.getByTestId("restart").click();
    await page.waitForSelector(`#node-${first.id}[data-role="follower"]`);

    const second = await leader(page, ({ term }) => first.term < term);
    await page.getByTestId("split-network").click();
    await says(page, "leads the majority");
    await leader(page, ({ id }) => id !== second.id);
    await inSight(page, ["island-majority", "island-minority", "guest-A", "guest-B"]);
    await page.getByTestId("own-value").fill('a "b"');
    await page.getByTestId("write").click();
    await until(status, ({ nodes }) => nodes.filter(({ value }) => value === 'a "b"').length === 2, "the majority's value");
    await page.getByTestId("heal").click();
    await says(page, "whole again");

    // The page outlives all nodes.
    for (const id of [1, 2, 3]) {
      await page.getByTestId(`node-${id}`).click({ position: { x: 30, y: 70 } });
      await page.getByTestId("menu-kill").click();
      await page.waitForSelector(`#node-${id}[data-role="down"]`);
    }
    await says(page, "No majority");
    assert.equal(await page.getByText("Accepted", { exact: true }).count(), 0, "no card suggests that a dead node took a write");
    await page.getByTestId("heal").press("Enter");
    await says(page, "whole again");
    assert.equal(await page.evaluate(() => document.activeElement.dataset.testid), "heal");
    assert.deepEqual(errors, []);
  });
}
