// The first screen and one lesson in Firefox: `cargo xtask web --firefox`. Playwright drives only its own build of
// Firefox, so this uses Puppeteer.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { after, afterEach, before, describe, it } from "node:test";

import { serve, uncovered, until } from "./support/tab.mjs";

const puppeteer = createRequire(import.meta.url)(process.env.OTTERKEEPER_PUPPETEER);

describe("Firefox", { timeout: 300_000 }, () => {
  let server, browser, page;
  const errors = [];
  const part = (name) => `[data-testid="${name}"]`;
  const click = (name) => page.locator(part(name)).click();
  const texts = (selector) => page.$$eval(selector, (all) => all.map((one) => one.textContent));
  const says = (name, words) => until(() => texts(part(name)), (all) => all.some((text) => text.includes(words)), words);

  before(async () => {
    server = createServer(serve).listen(0, "127.0.0.1");
    await once(server, "listening");
    const extraPrefsFirefox = { "intl.accept_languages": "en-GB" };
    browser = await puppeteer.launch({ browser: "firefox", executablePath: process.env.OTTERKEEPER_FIREFOX, extraPrefsFirefox });
    page = await browser.newPage();
    page.on("pageerror", (error) => errors.push(String(error)));
    await page.setViewport({ width: 1366, height: 650 });
    await page.goto(`http://127.0.0.1:${server.address().port}/`);
  });

  afterEach(() => assert.deepEqual(errors, []));

  after(async () => {
    await browser?.close();
    server?.close();
  });

  it("kills the leader, splits the network and heals it", async () => {
    await says("headline", "pull the plug");
    await page.select(part("speed-menu"), "1");
    await click("kill-leader");
    await says("headline", "took over");
    await click("split-network");
    await page.waitForSelector(`${part("play")}[aria-pressed="false"]`);
    await says("headline", "Two leaders");
    await uncovered(page, "the split");
    const smallest = await page.$$eval("#stage .labels text", (all) =>
      Math.min(...all.map((text) => parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a)));
    assert.ok(smallest >= 11 && smallest < 20, `${smallest} px`);
    await click("heal");
    await says("headline", "was discarded");
    await until(() => texts('[data-value="crab"]'), (all) => all.length === 4);
  });

  it("teaches the first ZooKeeper lesson to its end", async () => {
    await click("learn");
    await click("lesson-zookeeper");
    await says("lesson-text", "three questions");
    while (!(await page.$(part("print")))) {
      const [text] = await texts(part("lesson-text"));
      if (text.includes("was notified")) await says("notified", "/app changed");
      await page.click(".cta");
      await until(() => texts(part("lesson-text")), ([next]) => next && next !== text, `the screen after ${text}`);
    }
    await click("lesson-list");
    await page.waitForSelector(`${part("lesson-zookeeper")} .done`);
  });
});
