// The page of real servers: what it shows of them, and what it does to them.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe } from "node:test";

import { mainTest, test } from "../support/suite.mjs";
import { LIMIT, until } from "../support/tab.mjs";
import { HEARTBEAT_MS, cluster, localToken } from "../../javascript/servers.mjs";

/** A story that takes longer than this hangs. */
const HANGS = 10 * 60_000;
/** So long after its last message, a recording shows a member as down. */
const SILENCE = 3_000;
/** The texts of the page in Korean, for one look at each. */
const KOREAN = ["리더 변경", "전체 노드", "최근 한 시간"];

export function live({ browser }) {
  // The test program of the repository says where the server is. It has the page inside.
  describe("real servers", { timeout: HANGS, skip: !process.env.OTTERKEEPER_BIN && "OTTERKEEPER_BIN names no server" }, () => {
    let servers;
    before(async () => {
      servers = await cluster();
    });
    after(() => servers?.end());

    async function visit(id, { width = 1280, height = 860, locale = "en-GB", path = "" } = {}) {
      const context = await browser().newContext({ viewport: { width, height }, locale, panels: "", acceptDownloads: true });
      const page = await context.newPage();
      page.setDefaultTimeout(LIMIT);
      await page.goto(servers.home(id) + path);
      return page;
    }
    const role = (page, id, role) => page.waitForSelector(`#node-${id}[data-role="${role}"]`);
    /** The member that the page shows as the leader. */
    const leading = async (page) => {
      const leader = await page.waitForSelector('[data-node][data-role="leader"]');
      return Number(await leader.getAttribute("data-node"));
    };
    const openExport = async (page) => {
      const panels = page.getByTestId("more");
      if ((await panels.getAttribute("aria-pressed")) === "false") await panels.click();
      await page.getByTestId("export").click();
    };
    /** The run in the playground as a script. */
    const script = async (page) => {
      await openExport(page);
      const saved = page.waitForEvent("download");
      await page.getByTestId("export-scenario").click();
      return readFileSync(await (await saved).path(), "utf8");
    };
    /** The next leader after one that was killed. The others take the old one for their leader for a while. */
    const successor = (old) => until(() => servers.leads([1, 2, 3].filter((id) => id !== old)), (lead) => lead !== old);
    const put = async (path, data) => assert.ok((await servers.ask(1, `znodes${path}?parents`, { method: "PUT", body: data })).ok);
    const unlock = async (page) => {
      await page.getByTestId("live-sign-in").click();
      await page.getByTestId("live-token").fill(localToken());
      await page.getByTestId("live-unlock").click();
      await page.getByTestId("live-sign-out").waitFor();
    };

    mainTest("a server's page begins with its cluster, and the playground says that it simulates", async () => {
      const page = await visit(1);
      const lead = await leading(page);
      assert.equal(await page.locator('[data-node][data-role="follower"]').count(), 2);
      assert.match(await page.getByTestId("quorum").innerText(), /3 of 3 connected, can lose 1/);
      await page.getByTestId("live-story").getByText(`Node ${lead} leads term`).waitFor();
      // What happens in a second is known from the second report on.
      await page.getByTestId(`live-member-${lead}`).filter({ hasText: /leader.* ms.*\/s.*MB/ }).waitFor();
      await page.locator(`#node-${lead}`).click();
      assert.equal(await page.locator(".dock, #menu").count(), 0, "a server's page has no buttons that break things");
      assert.equal(await page.getByTestId("live-links").locator("tbody tr").count(), 2);
      await page.getByTestId("live-playground").click();
      await page.locator(".switch [aria-current]").getByText("Simulated").waitFor();
      assert.equal(await page.locator("[data-node]").count(), 5);
      await page.waitForFunction(() => location.hash === "#/playground");
      await page.goBack();
      await leading(page);
      await page.context().close();
    });

    mainTest("a killed leader is shown as unreachable, and the election comes with its reason", async () => {
      const old = await servers.leads();
      const others = [1, 2, 3].filter((id) => id !== old);
      const page = await visit(others[0]);
      await role(page, old, "leader");
      await servers.kill(old);
      await role(page, old, "down");
      const lead = await successor(old);
      await role(page, lead, "leader");
      await page.getByText("2 of 3 connected, can lose 0").waitFor();
      await page.getByTestId("live-story").getByText("times out and asks").first().waitFor();
      await page.locator(`#node-${old}`).click();
      await page.getByText(/No response for \d+ s/).waitFor();
      await servers.start(old);
      await role(page, old, "follower");
      await page.context().close();
    });

    test("a page that has lost its server says so, and leads to the others", async () => {
      const page = await visit(3);
      await leading(page);
      await servers.kill(3);
      await page.waitForSelector('[data-testid="live-state"][data-lost="true"]');
      const links = await page.getByTestId("live-state").locator("a").evaluateAll((links) => links.map((link) => link.href));
      assert.deepEqual(links, [servers.home(1), servers.home(2)]);
      await servers.start(3);
      await page.waitForSelector('[data-testid="live-state"][data-lost="false"]');
      await page.context().close();
    });

    test("long lists of sessions and watches are read a page at a time", async () => {
      // Each opened znode is watched, and so is the chosen one.
      const page = await visit(1, { path: "#/znodes" });
      const paths = Array.from({ length: 100 }, (_, place) => `/listed/${100 + place}`);
      for (const path of paths) await put(`${path}/x`, "");
      await page.getByTestId("open:/listed").click();
      for (const path of paths) await page.getByTestId(`open:${path}`).click();
      const other = await visit(2);
      // The list is read once, and a busy tab may still be registering its watches.
      const listed = async (after) => {
        const query = new URLSearchParams({ path: "/listed", ...(after && { after }) });
        const { watches, next } = await (await servers.ask(2, `watches?${query}`)).json();
        return watches.length + (next ? await listed(next) : 0);
      };
      await until(() => listed(), (count) => count === 101);
      await other.getByTestId("live-watches").click();
      const filter = other.getByTestId("live-filter");
      await filter.pressSequentially("/listed", { delay: 300 });
      const rows = other.getByTestId("live-rows").locator("tbody tr");
      await rows.nth(99).waitFor();
      // While the reply is on its way, the old list must not be continued under the new filter.
      let release;
      const released = new Promise((resolve) => (release = resolve));
      await other.route(/watches\?path=/, (route) => released.then(() => route.continue()));
      await filter.press("Enter");
      await other.getByTestId("live-next").waitFor({ state: "detached" });
      assert.equal(await rows.count(), 0);
      release();
      await rows.nth(99).waitFor();
      assert.equal(await rows.count(), 100);
      await other.getByTestId("live-next").click();
      await rows.nth(100).waitFor();
      assert.equal(await rows.count(), 101);
      const seen = await rows.locator("td:first-child").allInnerTexts();
      assert.deepEqual(seen, ["/listed", ...paths]);
      await Promise.all([page, other].map((one) => one.context().close()));
    });

    test("one button saves a recording, which opens in the page, with the election that was seen", async () => {
      const old = await servers.leads();
      await servers.kill(old);
      const lead = await successor(old);
      // A member counts as down when nothing was heard of it for a while.
      await new Promise((later) => setTimeout(later, SILENCE));
      const page = await visit(lead);
      await page.getByTestId("live-story").getByText(`Node ${old} leads term`).first().waitFor();
      await unlock(page);
      const saved = page.waitForEvent("download");
      await page.getByTestId("live-flight-save").click();
      assert.equal((await saved).suggestedFilename(), "otterkeeper.flight");
      const file = await (await saved).path();
      await page.getByTestId("live-outcome").getByText(`Node ${old} is missing`).waitFor();
      await servers.start(old);
      await page.getByTestId("live-playground").click();
      await openExport(page);
      await page.getByTestId("import-file").setInputFiles(file);
      await page.getByTestId("recorded").getByText("real servers").waitFor();
      await page.getByTestId("newest").click();
      await page.waitForSelector(`[data-testid="node-${lead}"][data-role="leader"]`);
      await page.waitForSelector(`[data-testid="node-${old}"][data-role="down"]`);
      await page.context().close();
    });

    test("watches are found by their path", async () => {
      await put("/watched/x", "1");
      const page = await visit(2, { path: "#/znodes" });
      await page.getByTestId("open:/watched").click();
      const other = await visit(1);
      await other.getByTestId("live-watches").click();
      await other.getByTestId("live-filter").fill("/watched");
      await other.getByTestId("live-filter").press("Enter");
      await other.getByTestId("live-rows").getByText("/watched").waitFor();
      await other.getByTestId("live-sessions").click();
      await other.getByTestId("live-rows").getByText(/127\.0\.0\.1:/).first().waitFor();
      await Promise.all([page, other].map((one) => one.context().close()));
    });

    test("sessions can be sorted by their requests and by their bytes", async () => {
      const page = await visit(1);
      await unlock(page);
      await page.getByTestId("live-sessions").click();
      await put("/large", "x".repeat(500_000));
      const first = page.getByTestId("live-rows").locator("tbody tr").first().locator("td");
      // The list is read only on request, and only the last seconds count.
      const busiest = async (order) => {
        await Promise.all([1, 2, 3, 4].map(async () => (await servers.ask(2, "znodes/large")).text()));
        await page.getByTestId(order).click();
        await page.locator(`[data-testid="${order}"][aria-pressed="true"]`).waitFor();
        await first.first().waitFor();
        return first.allInnerTexts();
      };
      const isReader = ([session, address, , kilobytes, node]) => session === "–" && address === "127.0.0.1" && Number(kilobytes) > 100 && node === "2";
      await until(() => busiest("live-by-bytes"), isReader, "the reader over HTTP");
      await until(() => busiest("live-by-requests"), isReader, "the reader over HTTP");
      await page.getByTestId("live-by-id").click();
      await page.getByTestId("live-filter").waitFor();
      await page.context().close();
    });

    test("a chart has all members, and the pointer and the keys choose a moment", async () => {
      const page = await visit(1);
      await page.getByTestId("live-figures").click();
      const chart = page.getByTestId("figure-writes");
      for (const id of [1, 2, 3]) await chart.getByText(new RegExp(`^${id}: \\d`)).waitFor();
      const time = () => chart.locator("time").innerText();
      const isAtStart = async () => (await time()) === (await chart.getByTestId("chart-start").innerText());
      await chart.getByRole("img").hover({ position: { x: 0, y: 10 } });
      await until(isAtStart, Boolean, "the first moment");
      await chart.getByRole("img").press("ArrowRight");
      await until(isAtStart, (is) => !is, "a later moment");
      await page.context().close();
    });

    test("the leadership is handed over, and a backup is saved, each after saying what it does", async () => {
      const old = await servers.leads();
      const next = (old % 3) + 1;
      const page = await visit(((old + 1) % 3) + 1);
      await unlock(page);
      await page.locator(`#node-${next}`).click();
      await page.getByTestId("live-transfer").click();
      await page.getByTestId("live-will").getByText(`Node ${next} will become the leader`).waitFor();
      await page.getByTestId("live-yes").click();
      await role(page, next, "leader");
      await page.getByTestId("live-backup").click();
      const saved = page.waitForEvent("download");
      await page.getByTestId("live-yes").click();
      assert.match((await saved).suggestedFilename(), /backup/);
      await page.context().close();
    });

    test("a member is added as a learner, gets a vote, and is removed", async () => {
      await servers.start(4);
      const own = await visit(4);
      await own.getByTestId("live-state").filter({ hasText: /state “waiting”.*otterkeeper cluster add/ }).waitFor();
      await own.getByTestId("live-findings").getByText("this server is in state waiting").waitFor();
      assert.doesNotMatch(await own.getByTestId("live-findings").innerText(), /no leader/);
      await own.context().close();
      const page = await visit(1);
      await leading(page);
      await unlock(page);
      const agree = async (will) => {
        await page.getByTestId("live-will").getByText(will).waitFor();
        await page.getByTestId("live-yes").click();
        await page.getByTestId("live-outcome").getByText("Done").waitFor();
      };
      const row = page.getByTestId("live-member-4");
      await page.getByText("Add a node").click();
      await page.getByTestId("live-findings").getByText(servers.address(4)).first().waitFor();
      await page.getByTestId("live-new-id").fill("four");
      await page.getByTestId("live-new-address").fill("nowhere");
      await page.getByTestId("live-new").click();
      await page.getByText("a whole number").waitFor();
      await page.getByTestId("live-new-id").fill("4");
      await page.getByTestId("live-new").click();
      await page.getByTestId("live-yes").click();
      await page.locator('[data-testid="live-outcome"].bad').getByText("Add a node (4)").waitFor();
      assert.equal(await page.getByTestId("live-new-id").inputValue(), "4", "a refusal keeps the form");
      await page.getByTestId("live-new-address").fill(`${servers.address(4)} `);
      const votes = page.getByTestId("live-new-voter");
      await votes.check();
      // The members report meanwhile.
      await page.waitForTimeout(1_200);
      assert.ok(await votes.isChecked());
      await votes.uncheck();
      await page.getByTestId("live-new").click();
      await agree("Node 4 will receive the log");
      await row.getByText("learner").waitFor();
      assert.match(await page.locator("#node-4").getAttribute("aria-label"), /learner/);
      const other = await visit(2);
      await other.getByTestId("live-member-4").getByText("learner").waitFor();
      await other.getByTestId("live-rehearse-go").click();
      await other.locator(".switch [aria-current]").getByText("Simulated").waitFor();
      assert.match(await script(other), /^nodes 4 .*voters 3 [^]*^members \d to 1,2,3 learners 4$/m);
      await other.context().close();
      await page.locator("#node-4").click();
      await page.getByTestId("live-promote").click();
      await agree("Node 4 will vote");
      await row.getByText("follower").waitFor();
      await page.getByText("4 of 4 connected").waitFor();
      await page.getByTestId("live-remove").click();
      await agree("Node 4 will leave the cluster");
      await row.waitFor({ state: "detached" });
      await servers.kill(4);
      await page.context().close();
    });

    test("the playground rehearses with the members and timeouts of the cluster", async () => {
      const page = await visit(1);
      await leading(page);
      await page.getByTestId("live-rehearse-go").click();
      await page.locator(".switch [aria-current]").getByText("Simulated").waitFor();
      assert.equal(await page.locator("[data-node]").count(), 3);
      assert.match(await script(page), new RegExp(`^nodes 3 .*heartbeat ${HEARTBEAT_MS}000us`, "m"));
      await page.context().close();
    });

    test("it fits a telephone, speaks Korean, and needs no pointer", async () => {
      const page = await visit(1, { width: 390, height: 844, locale: "ko-KR" });
      await leading(page);
      for (const name of KOREAN) await page.getByRole("tab", { name }).waitFor();
      const wide = await page.evaluate(() => document.documentElement.scrollWidth);
      assert.ok(wide <= 390, `${wide}`);
      await page.getByTestId("live-members").focus();
      await page.keyboard.press("ArrowRight");
      await page.waitForFunction(() => document.activeElement?.id === "live-sessions");
      // A list takes the place of the otters.
      await page.locator("#node-2").waitFor({ state: "hidden" });
      await page.keyboard.press("ArrowLeft");
      await page.waitForFunction(() => document.activeElement?.id === "live-members");
      await page.locator("#node-2").focus();
      await page.keyboard.press("Enter");
      await page.waitForSelector('#node-2[aria-pressed="true"]');
      await page.context().close();
    });
  });
}
