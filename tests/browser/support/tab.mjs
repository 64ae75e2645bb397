// The actions of a visitor in a tab, for the browser tests, and the server that the tab reads from.
import assert from "node:assert/strict";
import { existsSync, readFileSync, statSync } from "node:fs";
import { extname, join, normalize } from "node:path";

import { LIMIT, until } from "../../javascript/wait.mjs";

export { LIMIT, until };

const www = process.env.OTTERKEEPER_WWW ?? "target/www";
/** Whether this is the quickly built page of CI and `cargo xtask play`, not the one that is shipped. */
export const IS_DRAFT = existsSync(join(www, "texts.js"));

/** Waits for exactly one leader, the newest where there are two, that `fits`. */
export async function leader(page, fits = () => true) {
  const leaders = () => page.locator('[data-testid^="node-"][data-role="leader"]').evaluateAll((nodes) =>
    nodes.map((node) => ({ id: Number(node.dataset.testid.slice(5)), term: Number(node.dataset.term) })).sort((a, b) => b.term - a.term));
  const wait = () => until(leaders, ([newest]) => newest && fits(newest), `a leader for which ${fits}`);
  const [newest] = await fastForward(page, wait);
  return newest;
}

/**
 * The page plays elections in slow motion, which keeps a core busy for seconds. During `wait`, each
 * frame tells the page that four frames' time has passed, as on a slow device. Its controls are not
 * touched, and a paused run stays paused.
 */
export async function fastForward(page, wait) {
  const setRate = (rate) => page.evaluate((rate) => {
    if (!window.frameClock) {
      const clock = (window.frameClock = { real: performance.now(), ahead: 0 });
      const request = window.requestAnimationFrame.bind(window);
      window.requestAnimationFrame = (callback) => request((now) => {
        clock.ahead += Math.max(0, now - clock.real) * (clock.rate - 1);
        clock.real = now;
        callback(now + clock.ahead);
      });
    }
    window.frameClock.rate = rate;
  }, rate);
  await setRate(4);
  const result = await wait();
  await setRate(1);
  return result;
}

/** Stops the clock and goes on by so many microseconds of the cluster's time. */
export async function ahead(page, us) {
  await page.evaluate((us) => window.otterkeeper.seek(window.otterkeeper.now() + us), us);
  await drawn(page);
}

export async function moment(page) {
  return page.evaluate(() => {
    const { digest, now, events } = window.otterkeeper;
    return { digest: digest(), us: now(), events: events() };
  });
}

/**
 * What the model says is on the screen. The parts of the page take turns to be drawn, one a frame; of a run that
 * plays this says only that two frames have passed.
 */
export async function drawn(page) {
  const shown = page.evaluate(() => new Promise((done) => {
    const look = () => (window.otterkeeper.shown() ? done() : requestAnimationFrame(look));
    requestAnimationFrame(() => requestAnimationFrame(look));
  }));
  // A page that is left meanwhile may never answer.
  let timer;
  const late = new Promise((_, fail) => {
    timer = setTimeout(fail, LIMIT, new Error(`nothing is drawn within ${LIMIT} ms`));
  });
  await Promise.race([shown, late]).finally(() => clearTimeout(timer));
}

/** Waits until a link or a file has led to the state with this digest, and the page says nothing. */
export async function reproduced(page, digest) {
  await page.waitForFunction((digest) => window.otterkeeper.digest() === digest, digest);
  await drawn(page);
  await page.getByTestId("notice").waitFor({ state: "detached" });
}

/** Waits until the headline has these words. */
export async function says(page, words) {
  await page.getByTestId("headline").getByText(words).waitFor();
}

/** Waits until each of these parts lies within the window, with nothing on top of it. */
export async function inSight(page, names) {
  const hidden = (names) => names.filter((name) => {
    const part = document.querySelector(`[data-testid="${name}"]`);
    if (!part) return true;
    const { left, top, right, bottom } = part.getBoundingClientRect();
    const within = 0 <= left && right <= innerWidth + 1 && 0 <= top && bottom <= innerHeight + 1 && left < right;
    // Text and messages let the pointer through, so the stage as a whole counts as being on top.
    const front = document.elementFromPoint((left + right) / 2, (top + bottom) / 2);
    return !within || !(part.closest(".stage-frame, .act") ?? part).contains(front);
  });
  await until(() => page.evaluate(hidden, names), (left) => left.length === 0, "all to be in sight");
}

/** Clicks a button of the header, which on a narrow page lies in its drawer. */
export async function fromHeader(page, name) {
  if (page.viewportSize().width <= 860) await page.getByTestId("header-menu").click();
  await page.getByTestId(name).click();
}

/** The visible texts that are smaller than so many pixels on the screen. */
function smallPrint(page, least) {
  return page.evaluate((least) => {
    const [found, texts] = [[], document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)];
    while (texts.nextNode()) {
      const { data, parentElement: part } = texts.currentNode;
      if (!data.trim() || !part.checkVisibility() || part.closest("title, .sr, .gone")) continue;
      const { a, b } = part.getScreenCTM?.() ?? { a: 1, b: 0 };
      const size = parseFloat(getComputedStyle(part).fontSize) * Math.hypot(a, b);
      if (size < least) found.push(`${data}: ${size.toFixed(1)} px`);
    }
    return found;
  }, least);
}

/** Waits until no text is below 13 px on a tall phone, or 11 px elsewhere. The stage adapts to its room a frame later. */
export function legible(page, where) {
  const { width, height } = page.viewportSize();
  const least = width <= 860 && height > 700 ? 12.9 : 11;
  return until(() => smallPrint(page, least), (found) => found.length === 0, `legible text in ${where}`);
}

/** Waits until no message lies on a text of the stage, as the browser has laid both out. */
export function uncovered(page, where) {
  const covered = () => {
    const boxes = (selector) => [...document.querySelectorAll(selector)].map((it) => [it, it.getBoundingClientRect()]);
    // A text's box has some air around its letters.
    const meet = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 2 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 3;
    const messages = boxes("#messages .msg path, .speech path");
    const isCovered = ([text, box]) => messages.some(([path, it]) => path.parentNode !== text.parentNode && meet(it, box));
    return boxes("#stage text").filter(isCovered).map(([text]) => text.textContent);
  };
  return until(() => page.evaluate(covered), (found) => found.length === 0, `uncovered labels in ${where}`);
}

/** Has time run at this power of two of real time, whatever happens. */
export async function quick(page, speed = 1) {
  await page.evaluate((speed) => window.otterkeeper.speed(speed), speed);
}

/** Presses a key, and waits until the page shows what it did. */
export async function press(page, key) {
  await page.keyboard.press(key);
  await drawn(page);
}

/** Goes on, event by event, until so many messages are under way. */
export async function underWay(page, count) {
  const there = () => page.locator("#messages g[data-flight]:not(.gone)").count();
  for (let step = 0; (await there()) < count; step += 1) {
    assert.ok(step < 200, "no messages");
    await press(page, ".");
  }
}

export async function split(page) {
  await page.getByTestId("split").click();
  await page.waitForFunction(() => document.querySelectorAll('[data-testid^="link-"][data-state="cut"]').length === 12);
}

/** Types a command to the client at node `id`. */
export async function command(page, id, text) {
  await page.getByTestId("tab-clients").click();
  await page.getByTestId(`at-${id}`).click();
  const line = page.getByTestId("command");
  await line.fill(text);
  await line.press("Enter");
  await drawn(page);
}

/** Node `id` has `path` in its own tree. */
export async function shows(page, id, path) {
  await page.getByTestId("tab-znodes").click();
  await page.getByTestId(`at-${id}`).click();
  await page.getByTestId(`znode:${path}`).waitFor({ state: "visible" });
}

/** Node `id` does not have `path`. */
export async function lacks(page, id, path) {
  await page.getByTestId("tab-znodes").click();
  await page.getByTestId(`at-${id}`).click();
  await page.getByTestId("znode:/").waitFor({ state: "visible" });
  assert.equal(await page.getByTestId(`znode:${path}`).count(), 0);
}

export async function allHold(page) {
  // The broken ones are always shown; one line stands for all others.
  const broken = await page.locator('[data-testid^="invariant-"][data-state="broken"]').evaluateAll((all) => all.map((one) => one.dataset.testid));
  assert.deepEqual(broken, []);
  assert.match(await page.getByTestId("promises").innerText(), /30/);
}

export const TYPES = {
  ".html": "text/html", ".css": "text/css", ".js": "text/javascript", ".wasm": "application/wasm",
  ".svg": "image/svg+xml", ".png": "image/png",
};

export function serve(request, response) {
  const path = normalize(decodeURIComponent(new URL(request.url, "http://x").pathname));
  const file = join(www, path === "/" ? "index.html" : path);
  if (!existsSync(file) || !statSync(file).isFile()) {
    response.writeHead(path === "/favicon.ico" ? 204 : 404).end();
    return;
  }
  response.writeHead(200, {
    "content-type": TYPES[extname(file)] ?? "application/octet-stream",
    // The strictest policy that docs/playground.md promises to work.
    "content-security-policy": "script-src 'self' 'wasm-unsafe-eval'",
  });
  response.end(readFileSync(file));
}

/** Drops a file with these bytes on the page. */
export const drop = (page, bytes) => page.evaluate((base64) => {
  const dataTransfer = new DataTransfer();
  dataTransfer.items.add(new File([Uint8Array.from(atob(base64), (letter) => letter.charCodeAt(0))], "dropped"));
  dispatchEvent(new DragEvent("drop", { dataTransfer }));
}, bytes.toString("base64"));
