// The first screen, used as a newcomer would: the four actions on the raft, and the ZooKeeper stage.
import assert from "node:assert/strict";

import { mainTest, test } from "../support/suite.mjs";
import { ahead, drawn, fromHeader, inSight, leader, legible, moment, press, quick, says, uncovered, until } from "../support/tab.mjs";

const SECOND = 1_000_000;
const ACTIONS = ["kill-leader", "split-network", "heal", "write"];

export function front({ open, home, browser }) {
  async function visit({ width = 1280, height = 800, where = "", locale = "en-GB", ...options } = {}) {
    const context = await browser().newContext({ viewport: { width, height }, locale, panels: "", ...options });
    return open(home() + where, context);
  }

  const otters = (nodes) => Array.from({ length: nodes }, (_, index) => `node-${index + 1}`);
  const holding = (page, value, count) => page.waitForFunction(
    ([value, count]) => document.querySelectorAll(`[data-value="${value}"]`).length === count, [value, count]);

  mainTest("the filled button leads from a kill through a partition to the first lesson", async () => {
    const page = await visit();
    const filled = page.locator(".dock .go");
    await says(page, "pull the plug");
    await holding(page, "kelp", 5);
    await inSight(page, ["hint-lesson"]);
    const controls = await page.locator(":is(a, button, input, select, [role=slider]):visible").count();
    assert.ok(controls <= 16, `${controls} controls`);
    await page.getByTestId("speed-menu").selectOption("Faster");
    await page.getByTestId("own-value").fill("mine");
    await page.getByTestId("own-value").press("Enter");
    await says(page, "\u201cmine\u201d is committed");
    await page.getByTestId("guest-a").getByText("Accepted", { exact: true }).waitFor();
    await filled.getByText("Unplug leader").click();
    await says(page, "3 votes of 5");
    await says(page, "\u201cmine\u201d");
    await says(page, "click an otter");

    await filled.getByText("Split network").click();
    await says(page, "can\u2019t reach a majority");
    assert.equal(await filled.count(), 0, "Heal would cancel the second leader");
    await says(page, "still thinks");
    await inSight(page, [...ACTIONS, ...otters(5), "island-majority", "island-minority", "guest-c", "logs-committed", "logs-open"]);
    await page.getByTestId("guest-b").getByText("stored on 3 of 5").waitFor();
    await page.getByTestId("guest-c").getByText("only on 1 of 5").waitFor();
    assert.match(await page.getByTestId("logs-open").innerText(), /clam. is not committed\s+Stored on 1 of 5/);
    assert.match(await page.getByTestId("island-minority").textContent(), /1 of 5/, "a dead node does not count");
    await page.locator(".entry.open").getByText("clam").first().waitFor();
    assert.equal(await page.getByTestId("split-network").isDisabled(), true);

    await filled.getByText("rejoin the raft").click();
    await says(page, "\u201cclam\u201d was discarded");
    await page.locator(".entry.lost").getByText("clam").waitFor();
    await holding(page, "fish", 4);
    await filled.getByText("restart node").click();
    await says(page, "whole again");
    await page.getByTestId("hint-lesson").click();
    await page.waitForSelector('[data-testid="lesson-step"][data-step="one"]');
    await page.context().close();
  });

  test("a click on an otter opens its menu, with and without all panels", async () => {
    const page = await visit();
    const { id } = await leader(page);
    await page.getByTestId(`node-${id}`).click();
    await page.getByTestId("menu-kill").getByText("its disk stays").click();
    await page.waitForFunction((id) => document.activeElement?.id === `node-${id}`, id);
    await page.getByTestId("more").click();
    await page.getByTestId(`node-${id}`).click();
    await page.getByTestId("menu-restart").click();
    await page.waitForSelector(`#node-${id}[data-role="follower"]`);
    await page.context().close();
  });

  test("an isolated otter campaigns in vain, and its term deposes the leader", async () => {
    const page = await visit();
    await page.getByTestId("speed-menu").selectOption("Faster");
    await page.getByTestId("node-1").click();
    await page.getByTestId("menu-isolate").click();
    await says(page, "Node 1 campaigns in vain");
    await page.getByTestId("quorum").getByText("4 of 5 connected").waitFor();
    await page.getByTestId("heal").click();
    await says(page, "Node 3 saw a higher term and stepped down");
    await says(page, "3 votes of 5");
    await page.context().close();
  });

  test("all panels have every entry, the elections and PreVote, and seven logs fit a short window", async () => {
    const page = await visit({ width: 1366, height: 650, reducedMotion: "reduce" });
    await page.getByTestId("more").click();
    await page.getByTestId("all-entries").click();
    await page.locator(".logs .labelled").getByText("no-op").first().waitFor();
    await page.getByTestId("elections").getByText("won the vote").waitFor();
    await page.getByTestId("with-pre-vote").click();
    await page.waitForSelector('[data-role="pre-candidate"]');
    for (const button of ["nodes-more", "nodes-more", "more"]) await page.getByTestId(button).click();
    await ahead(page, SECOND);
    await page.getByTestId("split-network").click();
    await quick(page);
    await page.getByTestId("play").click();
    await page.getByTestId("logs-committed").getByText("crab").waitFor();
    await inSight(page, [...otters(7), "logs-committed", "logs-open"]);
    await page.context().close();
  });

  test("the keyboard moves through an otter's menu and through time, and keeps its place in a lesson", async () => {
    const page = await visit({ reducedMotion: "reduce" });
    const focusIsOn = (selector) => page.locator(`${selector}:focus`).waitFor();
    assert.match(await page.title(), /Raft and ZooKeeper/);
    await ahead(page, SECOND);
    await page.locator(".sr[aria-live]").getByText("pull the plug").waitFor();
    await page.getByTestId("node-1").press("Enter");
    await focusIsOn("#menu");
    for (const [key, item] of [["ArrowDown", "[data-testid=menu-kill]"], ["ArrowUp", "summary"], ["Home", "[data-testid=menu-kill]"]]) {
      await press(page, key);
      await focusIsOn(item);
    }
    await press(page, "Escape");

    await inSight(page, ["timeline", "speed-menu"]);
    const { us } = await moment(page);
    await page.getByTestId("timeline").press("ArrowLeft");
    assert.ok((await moment(page)).us < us);
    await page.getByTestId("speed-menu").selectOption("Faster");
    await page.getByTestId("more").click();
    assert.equal(await page.getByTestId("speed").inputValue(), "1");

    await page.getByTestId("learn").press("Enter");
    await page.getByTestId("lesson-catching-up").press("Enter");
    await focusIsOn("#lesson");
    assert.match(await page.title(), /^Catching up/);
    await page.context().close();
  });

  test("an embed is the ordinary page without its header", async () => {
    for (const [place, part, whole] of [
      ["sandbox", "[data-testid=kill-leader]", "#/playground"],
      ["sandbox?note=Why", "[data-testid=note]", "#/playground"],
      ["majority/1/text", ".logs", "#/learn/majority/1"],
      ["tree/lock", "[data-testid=move-store-late]", "#/tree/lock"],
      ["challenge/crown", "#challenge", "#/challenge/crown"],
    ]) {
      const page = await visit({ where: `#/embed/${place}`, panels: "all", reducedMotion: "reduce" });
      await page.locator(part).waitFor();
      assert.equal(await page.locator(".top, .work").count(), 0, place);
      assert.equal(await page.getByTestId("whole").getAttribute("href"), whole);
      await page.context().close();
    }
  });

  test("without a majority no new leader is promised", async () => {
    const page = await visit();
    await quick(page, 0);
    for (let killed = 0; killed < 3; killed += 1) {
      await says(page, killed ? "took over" : "pull the plug");
      await page.getByTestId("kill-leader").click();
      await drawn(page);
    }
    await says(page, "No majority");
    assert.match(await page.getByTestId("quorum").innerText(), /no majority: 2 of 5/);
    await page.getByTestId("kill-leader").getByText("no leader now").waitFor();
    await page.context().close();
  });

  for (const [width, height, locale] of [[1280, 800, "ko-KR"], [390, 844, "en-GB"]]) {
    test(`three and nine otters and the four actions stay in sight at ${width} px`, async () => {
      const page = await visit({ width, height, locale });
      for (const [nodes, button, clicks] of [[3, "nodes-fewer", 2], [9, "nodes-more", 6]]) {
        await fromHeader(page, "more");
        if (width < 900) await page.getByTestId("tab-network").click();
        for (let click = 0; click < clicks; click += 1) await page.getByTestId(button).click();
        await fromHeader(page, "more");
        await press(page, "Escape");
        await ahead(page, SECOND);
        await page.getByTestId("write").click();
        await ahead(page, SECOND);
        await holding(page, "kelp", nodes);
        await inSight(page, [...ACTIONS, ...otters(nodes), "headline"]);
        if (width < 900) await legible(page, `${nodes} nodes`);
        await page.getByTestId("split-network").click();
        await ahead(page, 2 * SECOND);
        await holding(page, "crab", Math.ceil(nodes / 2));
        await holding(page, "kelp", Math.floor(nodes / 2));
        await inSight(page, [...ACTIONS, ...otters(nodes), "island-majority", "island-minority"]);
        if (width < 900) await legible(page, `${nodes} nodes, split`);
      }
      await page.context().close();
    });

    test(`the menu of an otter covers no otter, with 3 to 9 nodes at ${width} px`, async () => {
      const page = await visit({ width, height, locale, reducedMotion: "reduce" });
      const covered = () => page.evaluate(() => {
        const menu = document.getElementById("menu").getBoundingClientRect();
        const isUnder = ({ left, top, right, bottom }) => left < menu.right && menu.left < right && top < menu.bottom && menu.top < bottom;
        return [...document.querySelectorAll("#stage .node")].filter((it) => isUnder(it.getBoundingClientRect())).map((it) => it.firstChild.id);
      });
      // The place depends on the otters' columns, so the first, a middle and the last one stand for all.
      const check = async (nodes, scene) => {
        for (const id of [1, Math.ceil(nodes / 2), nodes]) {
          await page.getByTestId(`node-${id}`).press("Enter");
          await page.getByRole("menu", { name: String(id) }).waitFor();
          await until(covered, (all) => all.length === 0, `a free place for menu ${id} of ${nodes}, ${scene}`);
          await inSight(page, ["menu-kill", "menu-campaign"]);
          await press(page, "Escape");
          // A 30 ms timer returns the focus, and must not take it from the next otter. Timers fire in order.
          await page.evaluate(() => new Promise((done) => { setTimeout(done, 30); }));
        }
      };
      await fromHeader(page, "more");
      if (width < 900) await page.getByTestId("tab-network").click();
      await page.getByTestId("nodes-fewer").click();
      for (let nodes = 3; nodes <= 9; nodes += 1) {
        await page.getByTestId(nodes === 3 ? "nodes-fewer" : "nodes-more").click();
        await ahead(page, 2 * SECOND);
        await check(nodes, "with all panels");
        await fromHeader(page, "more");
        await check(nodes, "whole");
        await page.getByTestId("split-network").click();
        await drawn(page);
        await check(nodes, "split");
        await fromHeader(page, "more");
      }
      await page.context().close();
    });
  }

  for (const [width, height] of [[390, 664], [1366, 650]]) {
    test(`votes and values can be read, and cover no label, at ${width} x ${height}`, async () => {
      const page = await visit({ width, height, reducedMotion: "reduce" });
      const carried = new Set();
      for (const [button, steps] of [["kill-leader", 8], ["write", 20], ["split-network", 6]]) {
        await page.getByTestId(button).click();
        if (button === "kill-leader") {
          await page.evaluate(() => window.otterkeeper.runUntil("kind-vote"));
          await press(page, "Escape");
        }
        for (let step = 0; step < steps; step += 1) {
          await ahead(page, 4_000);
          await Promise.all([legible(page, button), uncovered(page, button)]);
          for (const text of await page.locator("#stage .says").allTextContents()) carried.add(text);
        }
        await inSight(page, [...ACTIONS, ...otters(5), "headline"]);
      }
      const vote = width < 860 ? "\u2713 My vote" : "\u2713 I voted for 4";
      const missing = ["Vote for me", vote, "crab", "\u2713 crab"].filter((text) => !carried.has(text));
      assert.deepEqual(missing, []);
      await page.context().close();
    });
  }

  test("the split vote shows who voted for whom, and the winner keeps its tally", async () => {
    const page = await visit({ reducedMotion: "reduce" });
    const go = (place) => page.evaluate((place) => { location.hash = `#/learn/split-vote/${place}`; }, place);
    const tallies = () => page.getByTestId("tally").evaluateAll((all) => all.map((tally) => tally.dataset.votes).join());
    await go("1?after=tie");
    for (const vote of ["vote-3-1", "vote-4-2"]) await page.getByTestId(vote).waitFor();
    assert.deepEqual(await page.locator("#stage .says").allTextContents(), ["\u2713 I voted for 1", "\u2713 I voted for 2"]);
    assert.equal(await tallies(), "2,2");
    assert.equal(await page.locator("#stage :is(.disk, .slate)").count(), 0);
    await go("3?after=resolved");
    await until(tallies, (votes) => votes === "3", "the winner's tally");
    assert.equal(await page.locator("#stage .says").count(), 0);
    await page.context().close();
  });

  test("a finger drags an otter and cuts a link", async () => {
    const page = await visit({ width: 390, height: 664, hasTouch: true, isMobile: true, reducedMotion: "reduce" });
    await drawn(page);
    const screen = await page.context().newCDPSession(page);
    const swipe = async ({ x, y }, right, down) => {
      for (let step = 0; step <= 6; step += 1) {
        const touchPoints = [{ x: x + (right * step) / 6, y: y + (down * step) / 6 }];
        await screen.send("Input.dispatchTouchEvent", { type: step ? "touchMove" : "touchStart", touchPoints });
      }
      await screen.send("Input.dispatchTouchEvent", { type: "touchEnd", touchPoints: [] });
    };
    const middle = async (id) => {
      const { x, y, width, height } = await page.locator(`#node-${id} .body`).boundingBox();
      return { x: x + width / 2, y: y + height / 2 };
    };
    const [one, two] = [await middle(1), await middle(2)];
    await swipe({ x: (one.x + two.x) / 2 + 40, y: (one.y + two.y) / 2 - 80 }, -48, 96);
    await page.waitForSelector('[data-testid="link-1-2"][data-state="cut"]', { state: "attached" });
    await swipe(one, 70, 40);
    await until(() => middle(1), ({ x, y }) => Math.hypot(x - one.x - 70, y - one.y - 40) < 6);
    await page.context().close();
  });

  test("a phone has its header in one row, and no small print with all panels or the tree", async () => {
    const page = await visit({ width: 390, height: 844 });
    await ahead(page, SECOND);
    assert.ok((await page.getByRole("banner").boundingBox()).height < 56);
    await page.getByTestId("header-menu").click();
    await inSight(page, ["sandbox", "nav-znodes", "learn", "more", "share", "lang-ko"]);
    await press(page, "Escape");
    await page.getByTestId("learn").waitFor({ state: "hidden" });
    for (const name of ["more", "nav-znodes", "more"]) {
      await fromHeader(page, name);
      await drawn(page);
      await legible(page, name);
    }
    await page.context().close();
  });

  test("the ZooKeeper stage draws what the visitor types: a lock, its watch, and a frozen holder", async () => {
    const page = await visit();
    await page.getByTestId("nav-znodes").click();
    await page.getByTestId("scene-configuration").click();
    await ahead(page, SECOND);
    await page.getByTestId("paused").waitFor();
    await page.getByTestId("more").click();
    await page.getByTestId("tab-clients").click();
    const type = async (line, us = SECOND / 2) => {
      await page.getByTestId("command").fill(line);
      await page.getByTestId("command").press("Enter");
      await ahead(page, us);
    };
    for (const line of ["b lock /lock", "c lock /lock"]) await type(line);
    await inSight(page, ["box:/lock", "guest-B", "guest-C", "padlock", "bell"]);
    await page.getByTestId("tree-stage").getByText("lock-1", { exact: true }).waitFor();
    await page.getByTestId("bell").getByText("C watches lock-0").waitFor({ state: "attached" });
    const colour = (id) => page.locator(id).evaluate((it) => it.style.getPropertyValue("--client"));
    assert.equal(await colour('[data-testid^="box:/lock/"][data-testid$="0"]'), await colour('[data-testid="guest-B"]'));
    assert.notEqual(await colour('[data-testid="guest-C"]'), await colour('[data-testid="guest-B"]'));
    await type("b pause", 6 * SECOND);
    await page.getByTestId("guest-B").getByText("session expired", { exact: true }).waitFor();
    const token = async (name) => Number(await page.getByTestId(`guest-${name}`).getByTestId("padlock").getAttribute("data-token"));
    assert.ok((await token("B")) < (await token("C")));
    assert.equal(await page.locator(".znode.ephemeral").count(), 1);
    await page.context().close();
  });
}
