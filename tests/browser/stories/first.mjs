// The first look, and what a visitor would not want to lose.
import assert from "node:assert/strict";

import { advance } from "./lessons.mjs";
import { safetyTest, test } from "../support/suite.mjs";
import { IS_DRAFT, ahead, command, drawn, leader, moment, press, until } from "../support/tab.mjs";

const SIZES = [[1440, 900], [1024, 768], [844, 390], [390, 844]];

export function first({ open, home, browser }) {
  /** A page as it looks at the first visit. */
  async function visit(where = home(), { width = 1280, height = 860, ...options } = {}) {
    const context = await browser().newContext({ viewport: { width, height }, locale: "en-GB", panels: "", ...options });
    return open(where, context);
  }

  test("hands on the stage: a stroke cuts, a node moves, Shift selects more, water deselects", async () => {
    const page = await visit();
    await page.evaluate(() => window.otterkeeper.seek(1_300_000));
    await drawn(page);
    const centre = async (id) => {
      const { x, y, width, height } = await page.locator(`#node-${id} .body`).boundingBox();
      return [x + width / 2, y + height / 2];
    };
    const drag = async (from, to) => {
      await page.mouse.move(...from);
      await page.mouse.down();
      await page.mouse.move((from[0] + to[0]) / 2, (from[1] + to[1]) / 2);
      await page.mouse.move(...to);
      await page.mouse.up();
      await drawn(page);
    };
    const [one, two] = [await centre(1), await centre(2)];
    const middle = [(one[0] + two[0]) / 2, (one[1] + two[1]) / 2];
    await drag([middle[0] + 6, middle[1] - 24], [middle[0] - 4, middle[1] + 12]);
    assert.equal(await page.locator('[data-state="cut"]').count(), 2);
    await drag(one, [one[0] + 60, one[1] + 40]);
    const moved = await centre(1);
    assert.ok(Math.abs(moved[0] - one[0] - 60) < 4 && Math.abs(moved[1] - one[1] - 40) < 4, `${one} ${moved}`);
    assert.equal(await page.locator("#menu").count(), 0, "a drag is no click");
    for (const id of [2, 3]) await page.locator(`#node-${id}`).click({ modifiers: ["Shift"] });
    assert.equal(await page.locator('[data-node][aria-pressed="true"]').count(), 2);
    await press(page, "p");
    assert.equal(await page.locator('[data-role="paused"]').count(), 2);
    await page.mouse.click(middle[0] + 30, middle[1] - 50);
    await drawn(page);
    assert.equal(await page.locator('[data-node][aria-pressed="true"]').count(), 0);
    assert.equal(await page.evaluate(() => getSelection().toString()), "");
    await page.context().close();
    // A finger that taps the water ends the selection too.
    const phone = await visit(home(), { width: 390, height: 844, hasTouch: true });
    await leader(phone);
    await phone.locator("#node-1").tap();
    await phone.getByTestId("menu-kill").waitFor();
    await phone.getByRole("dialog").getByRole("button").first().tap();
    const { x, y, width, height } = await phone.locator("#stage").boundingBox();
    await phone.touchscreen.tap(x + width / 8, y + height - 6);
    await phone.waitForSelector('[data-node][aria-pressed="true"]', { state: "detached" });
    await phone.context().close();
  });

  safetyTest("the address is the state: reload, Back and a new run lose nothing", async () => {
    const page = await visit();
    await leader(page);
    await press(page, " ");
    await page.getByTestId("write").click();
    await drawn(page);
    const here = await moment(page);
    await page.waitForFunction(() => location.hash.startsWith("#/run?"));
    await page.reload();
    await page.waitForFunction((digest) => window.otterkeeper?.digest() === digest, here.digest);
    await page.getByTestId("more").click();
    await page.getByTestId("new-run").first().click();
    await page.waitForFunction((digest) => window.otterkeeper.digest() !== digest, here.digest);
    await page.getByTestId("last-run").click();
    await page.waitForFunction((digest) => window.otterkeeper.digest() === digest, here.digest);
    await page.getByTestId("learn").click();
    await page.getByTestId("lesson-roles").click();
    await page.getByTestId("lesson-show").click();
    await page.waitForSelector('[data-testid="lesson-step"][data-done="true"]');
    await page.getByTestId("lesson-next").click();
    await page.waitForFunction(() => location.hash === "#/learn/roles/2");
    await page.reload();
    await page.waitForSelector('[data-testid="lesson-step"][data-step="candidate"]');
    await page.goBack();
    await page.waitForSelector('[data-testid="lesson-step"][data-step="wait"]');
    // Learn leads to the list, which knows what is done.
    await page.getByTestId("learn").click();
    await page.getByTestId("lesson-roles").getByText("2/9").waitFor();
    await page.getByTestId("sandbox").click();
    await page.getByTestId("more").click();
    await page.getByTestId("tab-runs").click();
    await page.getByTestId("earlier").getByText("seed 42").first().click();
    await page.waitForFunction((digest) => window.otterkeeper.digest() === digest, here.digest);
    await page.context().close();
  });

  test("a refused delete shows, and the run survives a visit to the scenes", async () => {
    const page = await visit(home(), { panels: "all" });
    await leader(page);
    await page.getByTestId("tab-znodes").click();
    await page.getByTestId("znode:/zookeeper").click();
    await page.getByTestId("znodes-delete").click();
    await page.getByTestId("znodes-delete-yes").click();
    await ahead(page, 500_000);
    await page.getByTestId("znodes-refused").getByText("BADARGUMENTS").waitFor();
    await command(page, 1, "kill 2");
    assert.ok(await page.getByTestId("at-2").isVisible(), "a dead node stays in the chooser");
    await page.getByTestId("command").press("ArrowUp");
    assert.equal(await page.getByTestId("command").inputValue(), "kill 2");
    await page.locator("#matrix").press("ArrowDown");
    assert.equal(await page.evaluate(() => document.activeElement.id), "matrix-3-2");
    const { digest } = await moment(page);
    await page.getByTestId("nav-znodes").click();
    await page.getByTestId("move-put").waitFor();
    await page.getByTestId("sandbox").click();
    await page.waitForFunction((digest) => window.otterkeeper.digest() === digest, digest);
    await page.context().close();
  });

  test("Back after a reload returns to the run that the address names", async () => {
    const page = await visit();
    await leader(page);
    await page.getByTestId("kill-leader").click();
    await page.waitForFunction(() => location.hash.startsWith("#/run?"));
    await page.reload();
    const dead = page.locator('[data-role="down"]');
    await dead.waitFor();
    await page.goBack();
    await dead.waitFor({ state: "detached" });
    assert.equal(new URL(page.url()).hash, "");
    await page.goForward();
    await dead.waitFor();
    await page.context().close();
  });

  test("a killed client stays in sight until its session has ended", async () => {
    const page = await visit(`${home()}#/learn/zookeeper/3`);
    await page.getByTestId("more").click();
    await advance(page);
    await advance(page);
    await page.getByTestId("lesson-show").click();
    await page.getByTestId("gone-client").waitFor();
    await page.getByTestId("gone-B").waitFor();
    const began = Date.now();
    await page.waitForSelector('[data-testid="lesson-step"][data-done="true"]');
    console.log(`* the session ended ${Date.now() - began} ms later`);
    await page.context().close();
  });

  test("a link takes a note along, and a step is embedded with its text", async () => {
    const page = await visit(`${home()}#/learn/majority/2`, { permissions: ["clipboard-read", "clipboard-write"] });
    await page.getByTestId("share").click();
    await page.getByTestId("note-field").fill("Which node is slowest?");
    await page.getByTestId("note-field").press("Enter");
    await page.waitForFunction(() => location.hash.includes("note="));
    const reader = await visit(await page.evaluate(() => location.href));
    await reader.getByTestId("note").getByText("Which node is slowest?").waitFor();
    assert.equal(await reader.getByTestId("lesson-step").getAttribute("data-step"), "stored");
    await reader.context().close();
    await page.context().close();
    const embedded = await visit(`${home()}#/embed/roles/1/text`);
    await embedded.getByTestId("lesson-show").click();
    await embedded.waitForSelector('[data-testid="lesson-step"][data-done="true"]');
    await embedded.context().close();
  });

  test("lessons can be printed, and teachers find goals, durations and solutions", async () => {
    for (const lang of ["en-GB", "ko-KR"]) {
      const page = await visit(`${home()}#/teach`, { locale: lang });
      const sheet = page.getByTestId("sheet");
      await sheet.waitFor();
      assert.equal(await sheet.locator("section").count(), 13);
      assert.match(await sheet.innerText(), /Raft 5\.1/);
      assert.doesNotMatch(await sheet.innerText(), /lesson-|teach-/, "every text exists");
      await page.goto(`${home()}#/print/votes`);
      await page.waitForFunction(() => document.querySelectorAll("[data-testid=sheet] li").length === 5);
      await page.context().close();
    }
  });

  for (const [width, height] of SIZES) {
    test(`nothing is cut, and the task stays in sight, at ${width} x ${height}`, async () => {
      const touch = width < 900;
      const page = await visit(`${home()}#/learn/majority/1`, { width, height, hasTouch: touch });
      const within = async (names) => {
        await drawn(page);
        for (const name of names) {
          const box = await page.getByTestId(name).boundingBox();
          const fits = box && 0 <= box.x && box.x + box.width <= width + 1 && 0 <= box.y && box.y + box.height <= height + 1;
          assert.ok(fits, `${name}: ${JSON.stringify(box)}`);
        }
      };
      await within(["lesson-text", "lesson-show", "lesson-list"]);
      if (touch) {
        await page.getByTestId("node-2").tap();
        await within(["menu-kill"]);
      }
      const wide = await page.evaluate(() => document.documentElement.scrollWidth);
      assert.ok(wide <= width, `${wide} pixels`);
      await page.context().close();
    });
  }

  test("a small drawing moves while the page loads", async () => {
    // A service worker would answer the requests that this test holds back.
    const context = await browser().newContext({ viewport: { width: 1280, height: 860 }, locale: "en-GB", serviceWorkers: "block" });
    const page = await context.newPage();
    const responses = [];
    page.on("response", (response) => responses.push(response));
    const assertSmall = async (what) => {
      const bytes = Buffer.concat(await Promise.all(responses.map((response) => response.body()))).length;
      assert.ok(bytes < 200_000, `${bytes} bytes before ${what}, uncompressed`);
    };
    // The large files are held back, as by a slow network.
    const held = [];
    await page.route(/otterkeeper(\.js|_bg\.wasm)$/, (route) => held.push(route));
    const nextHeld = () => until(() => held.shift(), Boolean, "a request for a large file");

    await page.goto(home());
    await until(() => page.locator("#first .msg").first().evaluate((it) => it.getAnimations().length), Boolean, "a heartbeat");
    await assertSmall("the first movement");
    await (await nextHeld()).continue();
    const module = await nextHeld();
    // The draft is not minified, and loads its texts before the module instead of within it.
    if (!IS_DRAFT) await assertSmall("the module");
    await module.continue();
    await page.waitForFunction(() => window.otterkeeper !== undefined);
    await context.close();
  });

  test("time goes slowly while votes fly, and quickly while a session runs out", async () => {
    const page = await visit(home(), { panels: "all" });
    const speed = () => page.evaluate(() => window.otterkeeper.speed());
    await page.waitForSelector('[data-role="candidate"]');
    assert.ok((await speed()) <= -5, "votes are under way");
    await leader(page);
    await command(page, 1, "b at 1 timeout 40s");
    await ahead(page, 1_000_000);
    await command(page, 1, "b kill");
    await page.getByTestId("play").click();
    await until(speed, (it) => it >= 0, "time to pass quickly");
    await page.context().close();
  });
}
