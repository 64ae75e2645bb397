// Takes the README's picture from the built page: a partition with two leaders. `cargo xtask web --picture` runs it.
import { once } from "node:events";
import { createServer } from "node:http";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { ahead, says, serve } from "./support/tab.mjs";

const { chromium } = await import(pathToFileURL(join(process.env.OTTERKEEPER_PLAYWRIGHT, "index.mjs")));
const server = createServer(serve).listen(0, "127.0.0.1");
await once(server, "listening");
const browser = await chromium.launch({ executablePath: process.env.OTTERKEEPER_CHROMIUM, args: ["--no-sandbox"] });
try {
  // With reduced motion the page opens paused, so each run gives the same moment.
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, locale: "en-GB", reducedMotion: "reduce" });
  await page.goto(`http://127.0.0.1:${server.address().port}/`);
  await page.waitForFunction(() => window.otterkeeper !== undefined);
  for (const action of ["write", "split-network"]) {
    await ahead(page, 500_000);
    await page.getByTestId(action).click();
  }
  await page.getByTestId("play").click();
  await says(page, "Two leaders");
  await page.waitForSelector('[data-testid="play"][aria-pressed="false"]');
  await page.waitForSelector(".burst", { state: "detached" });
  await page.mouse.move(0, 0);
  await page.screenshot({ path: "web/screenshot.png" });
} finally {
  await browser.close();
  server.close();
}
