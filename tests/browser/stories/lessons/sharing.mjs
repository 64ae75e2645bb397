// What a lecturer needs: links that open what was on the screen, embedded runs, print and a remote.
import assert from "node:assert/strict";

import { safetyTest, test } from "../../support/suite.mjs";
import { ahead, drawn, leader, moment, until } from "../../support/tab.mjs";
import { advance } from "../lessons.mjs";

const SECOND = 1_000_000;

export function sharing({ open, home, browser }) {
  async function visit(address) {
    const permissions = ["clipboard-read", "clipboard-write"];
    const viewport = { width: 1280, height: 800 };
    return open(home() + address, await browser().newContext({ viewport, locale: "en-GB", reducedMotion: "reduce", panels: "", permissions }));
  }

  /** Copies a link, and opens it in another tab, which must come to the same state. */
  async function reader(page) {
    await page.getByTestId("share").click();
    await page.getByTestId("notice").getByText("Link copied").waitFor();
    const { digest } = await moment(page);
    const other = await open(await page.evaluate(() => navigator.clipboard.readText()), page.context());
    await other.waitForFunction((digest) => window.otterkeeper.digest() === digest, digest);
    await drawn(other);
    return other;
  }

  safetyTest("a link opens the lesson's very screen, and a remote turns its pages", async () => {
    const page = await visit("#/learn/lock/5");
    for (let presses = 0; presses < 3; presses += 1) await advance(page, { byKey: true });
    const other = await reader(page);
    await other.getByTestId("lesson-text").getByText("Its stale write").waitFor();
    await other.keyboard.press("PageUp");
    await other.waitForSelector('[data-screen="store"]');
    await other.goto(`${home()}#/print/lock`);
    assert.match(await other.getByTestId("sheet").innerText(), /([ABC]) holds the lock, and (?!\1)[ABC] is waiting/);
    await page.context().close();
  });

  test("a teacher's question survives Replay and comes along in the embedding code", async () => {
    const page = await visit("#/learn/majority/4");
    const question = "Does a/b & <c> commit?";
    await page.getByTestId("share").click();
    await page.getByTestId("note-field").fill(question);
    await page.getByTestId("copy-embed").click();
    await page.getByTestId("notice").getByText("Embedding code copied").waitFor();
    const code = await page.evaluate(() => navigator.clipboard.readText());
    await page.getByTestId("lesson-again").click();
    await page.getByTestId("lesson-back").click();
    await page.waitForSelector('[data-screen="answered"]');
    await page.reload();
    assert.equal(await page.getByTestId("note").innerText(), question);
    const course = await browser().newPage();
    await course.setContent(code);
    const frame = course.frameLocator("iframe");
    await frame.locator('[data-screen="two"]').waitFor();
    assert.equal(await frame.getByTestId("note").innerText(), question);
    await course.close();
    await page.goto(`${home()}#/embed/majority/4?note=Why/text`);
    await page.getByTestId("note").getByText("Why", { exact: true }).waitFor();
    await page.getByTestId("lesson-text").waitFor();
    await page.context().close();
  });

  test("two tabs add up their progress, and a double click turns one page", async () => {
    const first = await visit("#/learn");
    const second = await open(`${home()}#/learn/roles/2`, first.context());
    await second.getByTestId("lesson-next").dblclick();
    await drawn(second);
    assert.equal(await second.getByTestId("lesson-step").getAttribute("data-state"), "ready");
    await first.getByTestId("lesson-cap").click();
    await first.getByTestId("learn").click();
    await first.reload();
    await first.getByTestId("lesson-roles").getByText("1/9").waitFor();
    await first.getByTestId("lesson-cap").getByText("1/9").waitFor();
    await first.context().close();
  });

  test("teachers find each summary, and a button prints it", async () => {
    const page = await visit("#/teach");
    await page.getByTestId("print-lock").click();
    await page.getByRole("heading", { name: "The global lock", level: 1 }).waitFor();
    await page.evaluate(() => { window.print = () => { window.isPrinted = true; }; });
    await page.getByTestId("print-now").click();
    assert.equal(await page.evaluate(() => window.isPrinted), true);
    await page.emulateMedia({ media: "print" });
    assert.equal(await page.getByTestId("print-now").isVisible(), false);
    await page.context().close();
  });

  test("a long link is copied under Safari's rule, and opens the ZooKeeper stage", async () => {
    const page = await visit("#/tree/configuration");
    // Safari writes to the clipboard only while the click is being handled.
    await page.evaluate(() => {
      for (const name of ["write", "writeText"]) {
        const write = navigator.clipboard[name].bind(navigator.clipboard);
        navigator.clipboard[name] = (what) => (window.event?.type === "click" ? write(what) : Promise.reject(new Error("no gesture")));
      }
    });
    for (const name of ["publish", "publish"]) {
      await page.getByTestId(`move-${name}`).click();
      await ahead(page, SECOND);
    }
    const other = await reader(page);
    assert.match(other.url(), /&z=/);
    assert.equal(await other.getByTestId("notified").count(), 3);
    await other.getByTestId("guest-B").getByText("uses v3", { exact: true }).waitFor();
    await page.context().close();
  });

  test("scrubbing stays within Safari's quota, and a refused address is written again", async () => {
    const page = await visit("");
    await ahead(page, SECOND);
    await page.getByTestId("kill-leader").click();
    const [writes, last] = await page.evaluate(async () => {
      const replace = history.replaceState.bind(history);
      let [writes, refusals] = [0, 0];
      history.replaceState = (...all) => {
        if (refusals-- > 0) throw new DOMException("too many", "SecurityError");
        writes += 1;
        replace(...all);
      };
      for (let move = 0; move < 120; move += 1) {
        window.otterkeeper.seek(window.otterkeeper.now() + 100);
        await new Promise((later) => setTimeout(later));
      }
      refusals = 2;
      return [writes, window.otterkeeper.seek(window.otterkeeper.now() + 100)];
    });
    assert.ok(writes > 0 && writes < 100, `${writes} writes`);
    await until(() => page.url(), (url) => url.includes(`&t=${last}&`));
    await page.context().close();
  });

  test("the reader of an embedded run kills the leader by a click", async () => {
    const page = await visit("#/embed/sandbox");
    await ahead(page, SECOND);
    const { id } = await leader(page);
    await page.getByTestId(`node-${id}`).click();
    await page.getByTestId("menu-kill").click();
    await ahead(page, SECOND);
    await leader(page, (it) => it.id !== id);
    await page.context().close();
  });
}
