// Takes the pictures of the README and the manual. `cargo xtask web --picture` runs it.
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { pathToFileURL } from "node:url";

import { cluster } from "../javascript/servers.mjs";
import { Film, stopClock } from "./support/film.mjs";
import { ahead, says, serve } from "./support/tab.mjs";

/** The lesson screen whose outcome each figure of the introduction shows. */
const SCREENS = { znodes: "znode", sessions: "ephemeral", watches: "read", majorities: "two", locks: "double" };

const { chromium } = await import(pathToFileURL(join(process.env.OTTERKEEPER_PLAYWRIGHT, "index.mjs")));
const server = createServer(serve).listen(0, "127.0.0.1");
await once(server, "listening");
const home = `http://127.0.0.1:${server.address().port}/`;
const browser = await chromium.launch({ executablePath: process.env.OTTERKEEPER_CHROMIUM });

/** Runs in the page: the box around the logs and all on the stage except the waves. */
function content() {
  const parts = document.querySelectorAll("#stage :is(.shoal, .node, .guest, .storage), #logs table");
  const boxes = [...parts].map((part) => part.getBoundingClientRect());
  const frame = document.querySelector(".stage-frame").getBoundingClientRect();
  const floor = document.querySelector(".lesson").getBoundingClientRect().top;
  const margin = 12;
  const x = Math.max(frame.left, Math.min(...boxes.map((box) => box.left)) - margin);
  const y = Math.max(frame.top, Math.min(...boxes.map((box) => box.top)) - margin);
  const right = Math.min(frame.right, Math.max(...boxes.map((box) => box.right)) + margin);
  const bottom = Math.min(floor, Math.max(...boxes.map((box) => box.bottom)) + margin);
  return { x, y, width: right - x, height: bottom - y };
}

async function take(path, url, prepare, { width = 1280, height = 800, locale = "en-GB", isFigure = false } = {}) {
  // With reduced motion the page opens paused, so each run gives the same moment.
  const page = await browser.newPage({ viewport: { width, height }, locale, reducedMotion: "reduce" });
  await page.goto(url);
  await page.waitForFunction(() => window.otterkeeper !== undefined);
  await prepare(page);
  await page.waitForSelector(".burst", { state: "detached" });
  await page.mouse.move(0, 0);
  await page.screenshot({ path, clip: isFigure ? await page.evaluate(content) : undefined });
  await page.close();
}

async function twoLeaders(page) {
  await page.getByTestId("split-network").click();
  await page.getByTestId("play").click();
  await says(page, "Two leaders");
  await page.waitForSelector('[data-testid="play"][aria-pressed="false"]');
}

/** The README's loop: a killed leader, the election, a split, the heal. */
async function loop(path) {
  const page = await browser.newPage({ viewport: { width: 960, height: 680 }, locale: "en-GB" });
  await page.addInitScript(stopClock);
  await page.goto(home);
  await page.waitForFunction(() => window.otterkeeper !== undefined, null, { polling: 100 });
  // The stage fits itself to its room in the first frames.
  await page.evaluate(() => window.nextFrame(400));
  const film = new Film(page);
  const press = (button) => page.getByTestId(button).dispatchEvent("click");
  const headline = (words) => page.getByTestId("headline").getByText(words);
  await film.roll(700);
  await press("kill-leader");
  await film.rollUntil(headline("took over"));
  await film.roll(1_500);
  await page.getByTestId("speed-menu").selectOption("Faster", { force: true });
  await press("split-network");
  await film.rollUntil(page.locator('[data-testid="play"][aria-pressed="false"]'));
  await film.roll(2_500);
  await press("heal");
  await film.rollUntil(headline("was discarded"));
  await film.roll(1_500);
  await page.close();
  const gif = film.gif();
  if (gif.length > 1_500_000) throw new Error(`${path} would take ${gif.length} bytes`);
  writeFileSync(path, gif);
}

async function figures(suffix, locale) {
  const text = readFileSync(`docs/introduction${suffix}.md`, "utf8");
  for (const [, file, name, step] of text.matchAll(/\((images\/(\w+)[\w.]+)\)\]\(.*#\/learn\/(.*)\)/g)) {
    const url = `${home}#/embed/${step}/text?after=${SCREENS[name]}`;
    const shown = (page) => page.getByTestId("lesson-text").waitFor();
    // That lesson shares its height with the logs.
    const height = name === "majorities" ? 700 : 560;
    await take(`docs/${file}`, url, shown, { width: 860, height, locale, isFigure: true });
  }
}

async function incident(page) {
  await page.getByTestId("more").click();
  await page.getByTestId("export").click();
  await page.getByTestId("import-file").setInputFiles("tests/browser/incident.flight");
  await page.waitForSelector('[data-testid="share"]:disabled');
}

let servers;
try {
  await loop("web/playground.gif");
  await take("web/screenshot.png", home, twoLeaders);
  await figures("", "en-GB");
  await figures(".ko", "ko-KR");
  await take("docs/images/scene.png", `${home}#/tree/lock`, (page) => ahead(page, 500_000));
  await take("docs/images/flight.png", home, incident);
  servers = await cluster();
  await servers.ask(1, "znodes/app/mail?parents", { method: "PUT", body: '{\n  "limit": 20,\n  "burst": 5\n}\n' });
  await take("docs/images/cluster.png", servers.home(1), async (page) => {
    await page.getByText("3 of 3").first().waitFor();
    await page.getByTestId("live-findings").waitFor();
  });
  const loaded = (page) => Promise.all([page.getByText('"burst"').first(), page.getByTestId("live-findings")].map((part) => part.waitFor()));
  await take("docs/images/browser.png", `${servers.home(1)}#/znodes/app/mail`, loaded, { height: 600 });
} finally {
  await servers?.end();
  await browser.close();
  server.close();
}
