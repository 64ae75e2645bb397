// The page of real servers while something is wrong with them. With OTTERKEEPER_PICTURES, each story saves screenshots
// in that folder, beside the output of `doctor`.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe } from "node:test";

import { axe, barriers } from "./access.mjs";
import { launch } from "../../javascript/process.mjs";
import { cluster, lease, localToken } from "../../javascript/servers.mjs";
import { safetyTest, test } from "../support/suite.mjs";
import { LIMIT, drop, until } from "../support/tab.mjs";

/** A story that takes longer than this hangs. */
const HANGS = 10 * 60_000;
const TOKEN = "the-token-of-the-browser-tests";
const { OTTERKEEPER_BIN: program, OTTERKEEPER_PICTURES: pictures } = process.env;

const says = (page, id, text) => page.getByTestId(id).getByText(text).first().waitFor();
const isLost = (page, lost) => page.waitForSelector(`[data-testid="live-state"][data-lost="${lost}"]`);
const doctor = (...flags) => spawnSync(program, ["doctor", ...flags], { encoding: "utf8" }).stdout;

/** Waits until the page shows the problems and warnings that `doctor` prints, and returns them. */
async function agrees(page, ...flags) {
  const both = async () => {
    const printed = doctor(...flags).split("\n").filter((line) => /^(problem|warning)/.test(line));
    const shown = await page.locator('[data-testid="live-findings"] li:not([data-level="ok"])').allTextContents();
    // Ages and sizes go on changing.
    return [printed, shown].map((lines) => lines.map((line) => line.replace(/[`\s\d.]/g, "")).sort().join());
  };
  await page.getByTestId("live-findings").waitFor();
  await until(both, ([printed, shown]) => printed === shown, "the findings of doctor");
}

async function photograph(page, name, ...flags) {
  if (!pictures) return;
  writeFileSync(join(pictures, `${name}.txt`), doctor(...flags));
  for (const [lang, schemes] of [["en", ["light", "dark"]], ["ko", ["dark", "light"]]]) {
    for (const [width, height, colorScheme] of [[390, 664, schemes[1]], [1280, 800, schemes[0]]]) {
      await page.setViewportSize({ width, height });
      await page.emulateMedia({ colorScheme });
      await page.waitForTimeout(1_500);
      await page.screenshot({ path: join(pictures, `${name}-${lang}-${width}.png`) });
    }
    await page.getByTestId(lang === "en" ? "lang-ko" : "lang-en").dispatchEvent("click");
  }
}

export function trouble({ browser }) {
  describe("real servers in trouble", { timeout: HANGS, skip: !program && "OTTERKEEPER_BIN names no server" }, () => {
    async function start(story, settings) {
      const servers = await cluster(settings);
      story.after(() => servers.end());
      return servers;
    }

    async function visit(story, address) {
      const viewport = { width: 1280, height: 800 };
      const context = await browser().newContext({ viewport, locale: "en-GB", panels: "", ignoreHTTPSErrors: true });
      story.after(() => context.close());
      const page = await context.newPage();
      page.setDefaultTimeout(LIMIT);
      await page.goto(address);
      return page;
    }

    async function signIn(page, fields = { token: localToken() }) {
      await page.getByTestId("live-sign-in").click();
      for (const [name, text] of Object.entries(fields)) await page.getByTestId(`live-${name}`).fill(text);
      await page.getByTestId("live-unlock").click();
      await page.getByTestId("live-sign-out").waitFor();
    }

    safetyTest("a frozen server is not shown as live, and a save ends in a result", async (story) => {
      const servers = await start(story);
      const old = await servers.leads();
      servers.run("create", "/app", "one");
      const [page, editor] = [await visit(story, servers.home(old)), await visit(story, `${servers.home(old)}#/znodes/app`)];
      await says(page, "quorum", "3 of 3 connected");
      await signIn(editor);
      await editor.getByTestId("live-value").fill("two");
      servers.signal(old, "SIGSTOP");
      await editor.getByTestId("live-save").click();
      await says(editor, "live-outcome", "Waiting for the server");
      await says(page, "live-state", new RegExp(`Nothing heard from node ${old} since \\d\\d:`));
      assert.equal(await page.getByTestId("live-state").getByRole("link").count(), 2);
      assert.equal(await page.getByTestId("quorum").count(), 0);
      assert.match(await page.locator("main").evaluate((main) => getComputedStyle(main).filter), /grayscale/);
      await says(editor, "live-outcome", "may or may not");
      await photograph(page, "frozen", "--server", servers.address((old % 3) + 1));
      servers.signal(old, "SIGCONT");
      await isLost(page, false);
      await page.waitForSelector(`#node-${old}[data-role="follower"]`);
      await signIn(page);
      // A replay opens just before the last election, when that node recorded nothing.
      const saved = page.waitForEvent("download");
      await page.getByTestId("live-flight-save").click();
      await drop(page, readFileSync(await (await saved).path()));
      await page.waitForSelector(`#node-${old}[data-role="unknown"]`);
    });

    test("a link that falls silent is noticed, and replaced", async (story) => {
      const servers = await start(story);
      const [host, port] = servers.address(1).split(":");
      const [links, state] = [[], { isSilent: false }];
      // What is open during the silence never carries anything again, as after a router's restart.
      const proxy = createServer((near) => {
        const far = connect(port, host);
        links.push([near, far].map((end) => end.on("error", () => {})));
        if (!state.isSilent) near.pipe(far).pipe(near);
      });
      await once(proxy.listen(0, host), "listening");
      story.after(() => {
        proxy.close();
        links.flat().forEach((end) => end.destroy());
      });
      const page = await visit(story, `http://${host}:${proxy.address().port}/`);
      await signIn(page);
      await page.getByTestId("live-backup").click();
      state.isSilent = true;
      links.flat().forEach((end) => end.unpipe());
      await page.getByTestId("live-yes").click();
      await says(page, "live-outcome", "Back up: Waiting for the server");
      await isLost(page, true);
      await says(page, "live-outcome", "Back up: No reply");
      await photograph(page, "silent", "--server", servers.address(1));
      state.isSilent = false;
      // The browser tries the connections that it had in reserve one at a time.
      links.flat().forEach((end) => end.destroy());
      await isLost(page, false);
    });

    test("a full tree is a finding, and the cause of a refusal", async (story) => {
      const servers = await start(story, ["--memory-bytes", "128MiB"]);
      servers.run("create", "/app", "one");
      for (const [size, most] of [[500_000, 500], [5_000, 1_000]]) {
        const put = (number) => servers.ask(1, `znodes/big/${size}-${number}?parents`, { method: "PUT", body: "x".repeat(size) });
        for (let number = 0; number < most && (await put(number)).ok; number += 1);
      }
      const page = await visit(story, `${servers.home(1)}#/znodes/app`);
      await signIn(page);
      await says(page, "live-findings", "the largest subtrees: /big");
      await agrees(page, "--server", servers.address(1));
      await page.getByTestId("live-value").fill("y ".repeat(10_000));
      await page.getByTestId("live-save").click();
      await says(page, "live-outcome", "memory budget");
      await page.getByTestId("live-findings").waitFor();
      await page.evaluate(axe);
      assert.deepEqual(await barriers(page, "findings"), []);
      await photograph(page, "full", "--server", servers.address(1));
    });

    safetyTest("findings name no path that is for administrators only", async (story) => {
      const servers = await start(story, ["--admin-token", TOKEN, "--admin-only", "metrics"]);
      await servers.ask(1, "znodes/customer/child?parents", { method: "PUT", body: "" });
      servers.run("setquota", "-n", "1", "/customer");
      const follower = ((await servers.leads()) % 3) + 1;
      const page = await visit(story, servers.home(follower));
      await says(page, "live-findings", "quota reached or exceeded in (hidden)");
      for (const route of ["status", "cluster"]) assert.doesNotMatch(await (await servers.ask(follower, route)).text(), /customer/);
      await signIn(page, { token: TOKEN });
      await says(page, "live-findings", "quota reached or exceeded in /customer");
    });

    test("without a majority, the cluster and the znodes say why", async (story) => {
      const servers = await start(story);
      await Promise.all([2, 3].map(servers.kill));
      const page = await visit(story, servers.home(1));
      await says(page, "live-findings", "there is no leader");
      await agrees(page, "--server", servers.address(1));
      await photograph(page, "minority", "--server", servers.address(1));
      await page.getByTestId("nav-znodes").click();
      await says(page, "live-outage", "has no leader");
      await says(page, "live-unread", "cannot be read");
      await photograph(page, "minority-znodes", "--server", servers.address(1));
      await servers.start(2);
      await page.getByTestId("znode:/zookeeper").waitFor();
      assert.equal(await page.getByTestId("live-outage").innerText(), "");
    });

    safetyTest("with TLS, a token and a required user, the page asks for each", async (story) => {
      const [{ ports, release }, folder] = [await lease(2), mkdtempSync(join(tmpdir(), "otterkeeper-tls-"))];
      const file = (name) => join(folder, name);
      const address = `127.0.0.1:${ports[0]}`;
      execFileSync(program, ["certificate", "authority", folder]);
      execFileSync(program, ["certificate", "issue", folder, "keeper", "127.0.0.1"]);
      const security = ["--tls-cert", file("keeper.pem"), "--tls-key", file("keeper-key.pem"), "--admin-token", TOKEN, "--admin-only", "status", "--enforce-auth", "digest"];
      const server = launch(program, ["serve", "--id", "1", "--peer", `1=wss://${address}`, "--data", file("data"), "--listen", address, "--zk-listen", `127.0.0.1:${ports[1]}`, ...security], { stderr: "ignore" });
      story.after(async () => {
        await server.stop("SIGKILL");
        rmSync(folder, { recursive: true, force: true });
        await release();
      });
      await until(() => fetch(`http://${address}/readyz`).then((answer) => answer.ok, () => false), Boolean, "the server");
      const page = await visit(story, `https://${address}/#/znodes`);
      await says(page, "live-state", "for administrators only");
      await says(page, "live-unread", "sign in as a user");
      await page.getByTestId("browser-sign-in").click();
      for (const [name, text] of [["user", "ann"], ["password", "secret"], ["token", "mistyped"]]) await page.getByTestId(`live-${name}`).fill(text);
      await page.getByTestId("live-unlock").click();
      await says(page, "live-signing", "not the server’s admin token");
      const flags = ["--server", address, "--tls-ca", file("authority.pem"), "--admin-token", TOKEN];
      await photograph(page, "token-wrong", ...flags);
      await page.getByTestId("live-token").fill(TOKEN);
      await page.getByTestId("live-unlock").click();
      await says(page, "live-who", "Signed in as ann · administrator");
      await page.getByTestId("znode:/zookeeper").waitFor();
      await page.getByTestId("sandbox").click();
      await says(page, "live-findings", "only one voter");
      await agrees(page, ...flags);
      await photograph(page, "token", ...flags);
    });

    test("a follower's page saves the recordings of all members, and one that is missing is unknown", async (story) => {
      const servers = await start(story);
      const lead = await servers.leads();
      const [own, other] = [1, 2, 3].filter((id) => id !== lead);
      // Enough messages for several parts.
      execFileSync(program, ["bench", "--zk", servers.zk(lead), "--connections", "1", "--seconds", "3"], { stdio: "ignore" });
      const page = await visit(story, servers.home(own));
      await says(page, "quorum", "3 of 3");
      await signIn(page);
      const saved = page.waitForEvent("download");
      await page.getByTestId("live-flight-save").click();
      await says(page, "live-outcome", "with nodes 1, 2, 3");
      const file = readFileSync(await (await saved).path());
      await drop(page, file.subarray(0, file.length / 2));
      await says(page, "notice", "damaged");
      await drop(page, file);
      await says(page, "recorded", "recorded by 3 nodes");
      await page.getByTestId("newest").click();
      await says(page, "quorum", "3 of 3 connected");
      const headers = { Authorization: `Bearer ${localToken()}` };
      await drop(page, Buffer.from(await (await servers.ask(own, "flight", { headers })).arrayBuffer()));
      await says(page, "recorded", "recorded by one node");
      await page.getByTestId("newest").click();
      await page.waitForSelector(`#node-${other}[data-role="unknown"]`);
      await says(page, "quorum", "2 connected, 1 unknown");
      await photograph(page, "unknown", "--server", servers.address(own));
    });
  });
}
