// The front page of Learn, the ZooKeeper scenes and the challenges, by clicks alone.
import assert from "node:assert/strict";
import { readFileSync, readdirSync } from "node:fs";

import { mainTest, test } from "../../support/suite.mjs";
import { ahead, inSight, legible, quick, says, uncovered } from "../../support/tab.mjs";

const SECOND = 1_000_000;
const CHALLENGES = new URL("../../../../www/challenges/", import.meta.url);
const FILES = [CHALLENGES, new URL("../rules/", CHALLENGES)].flatMap((folder) =>
  readdirSync(folder).filter((name) => name.endsWith(".scenario")).sort().map((name) => new URL(name, folder)));

export function games({ open, home, browser }) {
  async function visit(address, { width = 1280, height = 800, ...options } = {}) {
    const settings = { viewport: { width, height }, locale: "en-GB", reducedMotion: "reduce", panels: "", ...options };
    return open(home() + address, await browser().newContext(settings));
  }

  const reads = (page, id, text) => page.getByTestId(id).getByText(text, { exact: true }).waitFor();

  for (const device of [{}, { width: 390, height: 664, locale: "ko-KR" }]) {
    test(`every challenge is solved by clicks, and the list remembers it, at ${device.width ?? 1280} px`, async () => {
      const page = await visit("#/learn", device);
      const lessons = await page.locator('[data-testid^="lesson-"]').evaluateAll((all) => all.map((it) => it.dataset.testid));
      assert.equal(lessons.length, readdirSync(new URL("../lessons/", CHALLENGES)).length);
      if (!device.width) await inSight(page, lessons);
      await page.getByTestId("challenge-crown").click();
      await quick(page, 3);
      for (const file of FILES) {
        for (const move of readFileSync(file, "utf8").match(/^#! (.*)/m)[1].split(" ")) {
          await page.waitForSelector('[data-testid="challenge"][data-state="ready"]');
          await Promise.all([legible(page, file), uncovered(page, file)]);
          if (!(await page.getByTestId(`move-${move}`).count())) await page.getByTestId(`pick-${move.split("-")[0]}`).click();
          await inSight(page, [`move-${move}`, "challenge-text", "challenge-solution"]);
          await page.getByTestId(`move-${move}`).click();
        }
        await page.waitForSelector('[data-testid="challenge"][data-state="solved"]');
        await inSight(page, ["challenge-text", "challenge-onward"]);
        await page.getByTestId("challenge-onward").click();
      }
      await page.reload();
      await page.getByTestId("catalogue").waitFor();
      assert.equal(await page.locator(".choice .done").count(), FILES.length);
      await page.context().close();
    });
  }

  test("a challenge has its moves in the otters' menus and in its address, and shows its solution", async () => {
    const page = await visit("#/challenge/crown");
    await page.getByTestId("node-4").click();
    assert.deepEqual(await page.getByRole("menuitem").allInnerTexts(), ["Time out", "Reconnect"]);
    await page.getByTestId("menu-rejoin-4").click();
    await page.waitForURL(/moves=rejoin-4$/);
    await page.reload();
    await page.waitForSelector('#node-4[data-value="crab"]');
    await page.getByTestId("challenge-hint").click();
    await page.getByTestId("challenge-text").getByText("whose log is behind").waitFor();
    await quick(page, 0);
    await page.getByTestId("challenge-solution").click();
    await page.getByTestId("challenge-text").getByText("No guarantee broke").waitFor();
    await reads(page, "challenge-verdict", "The solution: Reconnect (4), Isolate (1), Time out (4).");
    assert.equal(await page.evaluate(() => document.activeElement.id), "challenge");
    await page.goto(`${home()}#/challenge/crown?moves=rejoin-4.bogus`);
    await inSight(page, ["notice"]);
    await page.context().close();
  });

  mainTest("Znodes opens on a scene, and the storage rejects the holder that was frozen by a click", async () => {
    const page = await visit("");
    await page.getByTestId("nav-znodes").click();
    await inSight(page, ["box:/queue", "move-put"]);
    await page.getByTestId("scene-lock").click();
    await page.getByTestId("guest-A").click();
    await page.getByTestId("menu-pause").click();
    await ahead(page, 6 * SECOND);
    await reads(page, "guest-A", "session expired");
    await says(page, "A is frozen and still believes");
    assert.equal(await page.getByTestId("thread").count(), 0);
    await page.locator('.go[data-testid="move-store-late"]').click();
    await page.getByTestId("storage").getByTestId("rejected").waitFor();
    await reads(page, "storage", "v2 (by B)");
    await says(page, "The storage rejected A");
    await page.getByTestId("sandbox").click();
    await page.waitForURL(/#\/$/);
    await page.context().close();
  });

  test("a client is cut off, reconnected, killed and restarted from the keyboard", async () => {
    const page = await visit("#/tree/membership", { width: 390, height: 664 });
    const choose = async (card, name) => {
      await page.getByTestId(card).press("Enter");
      await page.waitForFunction(() => document.activeElement.id === "menu");
      await inSight(page, [`menu-${name}`]);
      await page.getByTestId(`menu-${name}`).press("Enter");
      await page.waitForFunction(() => document.activeElement.id.startsWith("card-"));
      await ahead(page, 8 * SECOND);
      await legible(page, name);
    };
    await page.getByTestId("guest-A").getByTestId("master").waitFor();
    await page.getByTestId("guest-A").press("Enter");
    await page.locator("#menu:focus").press("Escape");
    await page.waitForSelector('[data-testid="guest-A"]:focus');
    await choose("guest-A", "isolate");
    await reads(page, "guest-A", "cut off");
    await page.getByTestId("guest-B").getByTestId("master").waitFor();
    assert.equal(await page.getByTestId("master").count(), 1);
    await reads(page, "guest-D", "sees B C");
    await choose("guest-A", "isolate");
    await reads(page, "guest-A", "waiting its turn");
    await choose("guest-B", "kill");
    await reads(page, "gone-client", "session expired");
    await choose("gone-client", "restart");
    await reads(page, "guest-B", "waiting its turn");
    await page.context().close();
  });

  test("the list of lessons and the last lesson lead to a real cluster", async () => {
    for (const address of ["#/learn", "#/learn/cap/99?screen=break"]) {
      const page = await visit(address);
      await page.getByTestId("run-server").click();
      await page.getByTestId("sheet").getByText("cargo xtask play").waitFor();
      await page.context().close();
    }
  });

  test("a planted bug is announced wherever its run goes, and the sandbox starts afresh", async () => {
    const page = await visit("#/learn/cap/6?after=both", { reducedMotion: "no-preference" });
    await says(page, "A guarantee is broken");
    await page.getByTestId("planted").waitFor();
    const leave = [() => page.getByTestId("sandbox").click(), () => page.getByTestId("planted-leave").click(), () => page.goto(`${home()}#/playground`)];
    for (const way of leave) {
      await way();
      await page.waitForSelector('.front [data-testid="play"][aria-pressed="true"]');
      assert.equal(await page.getByTestId("planted").count(), 0);
      await page.goto(`${home()}#/rule/forget-vote`);
      await page.getByTestId("planted").getByText("forget-vote").waitFor();
    }
    await page.goto(`${home()}#/learn/queue/7?screen=break`);
    await page.getByTestId("lesson-leave").click();
    await inSight(page, ["box:/queue", "scene-queue"]);
    await page.context().close();
  });
}
