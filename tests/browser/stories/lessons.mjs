// The lessons in their own layout: one short text and one button at a time, and nothing to scroll.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";

import { mainTest, test } from "../support/suite.mjs";
import { leader, legible, quick, uncovered } from "../support/tab.mjs";

const LESSONS = readdirSync(new URL("../../../www/lessons/", import.meta.url)).length;
const DESK = { viewport: { width: 1280, height: 800 }, locale: "en-GB" };
const PHONE = { viewport: { width: 390, height: 844 }, locale: "en-GB", hasTouch: true };
/** What a browser leaves of a phone and of a small laptop. */
const SHORT = [{ ...PHONE, viewport: { width: 390, height: 664 } }, { ...DESK, viewport: { width: 1366, height: 650 } }];
const WORDS = 30;
/** More presses than any lesson needs. */
const PRESSES = 80;

/** Which screen of which step is shown, and how far its task is. */
const place = (page) => page.evaluate(placeUnless);

/** The same, unless it is the place `before` or a task that is still running. It runs in the page. */
function placeUnless(before) {
  const { step, screen, state } = document.querySelector("[data-testid=lesson-step]").dataset;
  const now = `${step} ${screen} ${state}`;
  return (before === undefined || (now !== before && state !== "running")) && now;
}

/** Presses the lesson's button, and waits for the next text. A presenter's key takes far less time than a click. */
export async function advance(page, { byKey = false } = {}) {
  const before = await place(page);
  await (byKey ? page.keyboard.press("PageDown") : page.locator(".cta").click());
  const after = await (await page.waitForFunction(placeUnless, before)).jsonValue();
  assert.ok(!after.endsWith("left"), after);
}

/** Presses the lesson's button until the step is done. */
export async function finishStep(page) {
  while ((await page.getByTestId("lesson-step").getAttribute("data-done")) !== "true") await advance(page);
}

/** What a visitor could not see or press on this screen, or would have to scroll for. */
function faults(page) {
  return page.evaluate(() => {
    const found = [];
    const classroom = document.querySelector("[data-testid=classroom]");
    const bar = classroom.querySelector("[data-testid=lesson-step]");
    for (const part of bar.querySelectorAll("h2, p, a, button:not(:disabled)")) {
      const { left, top, right, bottom, width, height } = part.getBoundingClientRect();
      const isInside = 0 <= left && 0 <= top && right <= innerWidth && bottom <= innerHeight;
      const isOnTop = part.contains(document.elementFromPoint(left + width / 2, top + height / 2));
      if (!isInside || !isOnTop || part.clientWidth + 1 < part.scrollWidth) found.push(`cut or covered: ${part.outerHTML}`);
    }
    for (const part of [document.documentElement, ...classroom.querySelectorAll("*")]) {
      const mayScroll = part === document.documentElement || /auto|scroll/.test(getComputedStyle(part).overflow);
      const isFuller = part.clientHeight + 1 < part.scrollHeight || part.clientWidth + 1 < part.scrollWidth;
      if (mayScroll && isFuller) found.push(`scrolls: ${part.tagName} ${part.className}`);
    }
    const stage = classroom.querySelector(".stage-frame").getBoundingClientRect();
    if (stage.height < innerHeight / 3) found.push(`the stage has only ${stage.height} px`);
    if (bar.querySelectorAll(".cta, .primary").length !== 1) found.push("not one filled button");
    return found;
  });
}

export function lessons({ open, home, browser }) {
  async function visit(address, device) {
    return open(`${home()}${address}`, await browser().newContext({ ...device, panels: "" }));
  }

  // English needs more room than Korean, so it gets the smaller screen.
  for (const device of [{ ...DESK, locale: "ko-KR" }, PHONE, ...SHORT]) {
    test(`all lessons are done by their button, in sight and without scrolling, at ${device.viewport.width} x ${device.viewport.height}`, async () => {
      const page = await visit("#/learn", { ...device, reducedMotion: "reduce" });
      await page.getByTestId("lesson-problem").click();
      await quick(page, 6);
      for (let lesson = 0; lesson < LESSONS; lesson += 1) {
        await page.getByTestId("lesson-step").getByText(new RegExp(`^(Lesson ${lesson}|${lesson}강)$`)).waitFor({ state: "attached" });
        for (let presses = 0; ; presses += 1) {
          const here = `lesson ${lesson}: ${await place(page)}`;
          assert.ok(presses < PRESSES, here);
          const text = await page.getByTestId("lesson-text").innerText();
          assert.ok(text.split(/\s+/).length <= WORDS, `${here}: ${text}`);
          assert.doesNotMatch(text, /lesson-|[*`[\]{…]/, here);
          assert.deepEqual(await faults(page), [], here);
          await Promise.all([legible(page, here), uncovered(page, here)]);
          if (await page.getByTestId("print").isVisible()) break;
          await advance(page, { byKey: presses > 0 });
        }
        await page.locator(".cta").click();
      }
      // The last lesson leads to the list, which knows that all lessons are done.
      await page.getByTestId("rule-forget-vote").waitFor();
      assert.equal(await page.locator('.choice[data-testid^="lesson-"] .done').count(), LESSONS);
      await page.context().close();
    });
  }

  mainTest("a task done through the otter's menu counts, and the guess is judged", async () => {
    const page = await visit("#/learn/roles/7", DESK);
    const { id } = await leader(page);
    assert.equal(await page.getByTestId("lesson-show").innerText(), `Isolate node ${id}`);
    const guess = page.locator('[data-testid^="guess-"]').first();
    const guessed = Number(await guess.innerText());
    await guess.click();
    await page.getByTestId(`node-${id}`).click();
    await page.getByTestId("menu-isolate").click();
    await page.getByTestId("lesson-next").waitFor();
    // The stage may be drawn after the lesson, and still show only the isolated leader.
    const winner = (await leader(page, (it) => it.id !== id)).id;
    const verdict = winner === guessed ? "You guessed right!" : `You guessed node ${guessed}.`;
    assert.ok((await page.getByTestId("lesson-text").innerText()).startsWith(`${verdict} Node ${winner} `));
    await page.getByTestId("lesson-again").click();
    await page.getByTestId("lesson-show").getByText(`Isolate node ${id}`).waitFor();
    await page.getByTestId("lesson-back").click();
    await page.waitForSelector('[data-testid="lesson-step"][data-step="heartbeat"][data-state="ready"]');
    await page.context().close();
  });

  test("key terms have the colour of what they name, in both languages", async () => {
    for (const [locale, term] of [["en-GB", "session"], ["ko-KR", "세션"]]) {
      const page = await visit("#/learn/zookeeper/3", { ...DESK, locale });
      const word = page.getByTestId("lesson-text").getByText(term, { exact: true });
      const badge = page.getByTestId("guest-A").locator(".badge");
      assert.equal(await word.evaluate((it) => getComputedStyle(it).color), await badge.evaluate((it) => getComputedStyle(it).fill));
      await page.context().close();
    }
  });

  test("a deleted znode turns dashed, and is gone by the next screen", async () => {
    const page = await visit("#/learn/zookeeper/3", DESK);
    await advance(page);
    await page.getByTestId("tree-stage").getByTestId("thread").waitFor({ state: "attached" });
    await advance(page);
    await advance(page);
    const deleted = page.getByTestId("deleted:/alive");
    await deleted.getByText("deleted").waitFor();
    assert.notEqual(await deleted.locator("rect").evaluate((it) => getComputedStyle(it).strokeDasharray), "none");
    await advance(page);
    await deleted.waitFor({ state: "detached" });
    await page.context().close();
  });

  test("the logs are shown where a lesson speaks of them, and All panels keeps the screen", async () => {
    const page = await visit("#/learn/roles/1", DESK);
    await page.getByTestId("classroom").waitFor();
    assert.equal(await page.locator(".logs").count(), 0);
    await page.evaluate(() => { location.hash = "#/learn/majority/1"; });
    await page.locator(".logs").waitFor();
    await advance(page);
    const text = await page.getByTestId("lesson-text").innerText();
    await page.getByTestId("more").click();
    await page.getByTestId("tab-inspect").waitFor();
    assert.equal(await page.getByTestId("lesson-text").innerText(), text);
    await page.context().close();
  });
}
