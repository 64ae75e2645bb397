// The znode browser, on real servers with an admin token and protected znodes.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { after, afterEach, before, describe } from "node:test";

import { axe, barriers } from "./access.mjs";
import { cluster } from "../../javascript/servers.mjs";
import { mainTest, safetyTest, test } from "../support/suite.mjs";
import { LIMIT, until } from "../support/tab.mjs";

/** A story that takes longer than this hangs. */
const HANGS = 10 * 60_000;
const TOKEN = "the-token-of-the-browser-tests";
/** The identity of the user ann, as an ACL names it. */
const ANN = `ann:${createHash("sha1").update("ann:secret").digest("base64")}`;

/** Stored bytes, what the editor shows of them, what is typed after that, and the bytes that this adds. */
const VALUES = [
  ["crlf", "a=1\r\nb=2\r\n", "a=1\nb=2\n", "c=3\n", "c=3\r\n"],
  ["cr", "a\rb", "a␍b", "c", "c"],
  ["mixed", "a\r\nb\nc\r", "a␍\nb\nc␍", "\n", "\n"],
  ["bom", "\ufeff한글", "\ufeff한글", "!", "!"],
  ["json", '{"b":9007199254740993,"2":1.10}', '{"b":9007199254740993,"2":1.10}', " ", " "],
  ["protobuf", "\x08\x01\x12\r", "08 01 12 0d", " 0d", "\r"],
  ["binary", Buffer.from([0xff, 0, 0x0d]), "ff 00 0d", "0a", "\n"],
];

export function znodes({ browser }) {
  describe("znode browser", { timeout: HANGS, skip: !process.env.OTTERKEEPER_BIN && "OTTERKEEPER_BIN names no server" }, () => {
    let servers;
    const contexts = [];
    before(async () => {
      servers = await cluster(["--admin-token", TOKEN, "--admin-only", "status"]);
    });
    afterEach(() => Promise.all(contexts.splice(0).map((context) => context.close())));
    after(() => servers?.end());

    const put = async (path, body) => assert.ok((await servers.ask(1, `znodes${path}?parents`, { method: "PUT", body })).ok);
    const stored = async (path) => Buffer.from(await (await servers.ask(1, `znodes${path}?raw&latest`)).arrayBuffer());
    const shows = (page, text) => until(() => page.getByTestId("live-value").inputValue(), (shown) => shown === text, JSON.stringify(text));

    async function visit(fragment, options = {}) {
      const context = await browser().newContext({ viewport: { width: 1280, height: 800 }, locale: "en-GB", panels: "", ...options });
      contexts.push(context);
      const page = await context.newPage();
      page.setDefaultTimeout(LIMIT);
      await page.goto(servers.home(1) + fragment);
      return page;
    }

    async function signIn(page, user = "", password = "") {
      await page.getByTestId("live-user").fill(user);
      await page.getByTestId("live-password").fill(password);
      await page.getByTestId("live-token").fill(TOKEN);
      await page.getByTestId("live-unlock").click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
    }

    /** Opens a znode, with changes allowed. */
    async function edit(path) {
      const page = await visit(`#/znodes${path}`);
      await page.getByTestId("browser-unlock").click();
      await signIn(page);
      return page;
    }

    const says = (page, id, text) => page.getByTestId(id).getByText(text).waitFor();
    const confirm = async (page) => {
      await page.getByTestId("live-yes").click();
      await page.getByRole("dialog").waitFor({ state: "detached" });
    };

    mainTest("the editor shows the stored bytes, and a save changes only what was typed", async () => {
      for (const [name, bytes] of VALUES) await put(`/${name}`, bytes);
      const page = await edit("/crlf");
      for (const [name, bytes, shown, typed, added] of VALUES) {
        await page.getByTestId(`znode:/${name}`).click();
        await shows(page, shown);
        // The field is transparent: what the visitor sees are the lines behind it.
        assert.deepEqual(await page.getByTestId("live-data").locator("> div").allTextContents(), shown.split("\n"));
        assert.ok(await page.getByTestId("live-save").isDisabled());
        await page.getByTestId("live-value").press("Control+End");
        await page.keyboard.type(typed);
        await page.getByTestId("live-save").click();
        await says(page, "live-outcome", "Saved");
        assert.deepEqual(await stored(`/${name}`), Buffer.concat([Buffer.from(bytes), Buffer.from(added)]), name);
      }
      await page.getByTestId("live-value").fill("ff 0");
      await says(page, "browser-status", "Invalid hex");
      assert.ok(await page.getByTestId("live-save").isDisabled());
    });

    mainTest("a znode that may be written but not read has no editor, until its user signs in", async () => {
      servers.run("create", "/secret", "hunter22", "--acl", `world:anyone:w,digest:${ANN}:cdrwa`);
      const page = await edit("/");
      await page.getByTestId("znode:/secret").click();
      await says(page, "live-unread", "Access denied");
      for (const id of ["live-value", "live-save", "browser-stat"]) assert.equal(await page.getByTestId(id).count(), 0, id);
      await page.getByTestId("browser-sign-in").click();
      await signIn(page, "ann", "secret");
      await shows(page, "hunter22");
    });

    safetyTest("a long value is cut between characters, says so, cannot be saved, and is downloaded whole", async () => {
      const long = "한".repeat(30_000);
      await put("/long", long);
      const page = await edit("/");
      await page.getByTestId("znode:/long").click();
      await says(page, "live-cut", "first 65535 of 90000 bytes");
      await shows(page, "한".repeat(21_845));
      assert.ok(!(await page.getByTestId("live-value").isEditable()));
      assert.equal(await page.getByTestId("live-save").count(), 0);
      const saved = page.waitForEvent("download");
      await page.getByTestId("browser-download").click();
      assert.equal(readFileSync(await (await saved).path(), "utf8"), long);
    });

    mainTest("members, sessions, watches and charts are requested with the token", async () => {
      await says(await visit("#/znodes"), "browser-watchers", "for administrators only");
      const page = await visit("");
      await page.getByTestId("live-sessions").click();
      await says(page, "live-state", "for administrators only");
      await page.getByTestId("live-age").getByTestId("live-enter-token").click();
      await signIn(page);
      const client = page.getByTestId("live-rows").getByText(/127\.0\.0\.1:/).first();
      await client.waitFor();
      await page.getByTestId("live-watches").click();
      await client.waitFor();
      await page.getByTestId("live-member-3").waitFor();
      await page.getByTestId("live-figures").click();
      await page.getByTestId("figure-sessions").getByText(/^3: \d/).waitFor();
    });

    test("an administrator ends a session, with the keyboard alone", async () => {
      const headers = { Authorization: `Bearer ${TOKEN}` };
      const sessions = async () => (await (await servers.ask(1, "sessions?limit=1000", { headers })).json()).sessions;
      await (await visit("#/znodes")).getByTestId("znode:/zookeeper").waitFor();
      const { id } = (await sessions()).findLast((it) => it.address);
      const hex = `0x${BigInt(id).toString(16)}`;
      const page = await visit("");
      await page.getByTestId("live-sessions").click();
      await page.getByTestId("live-sign-in").click();
      await signIn(page);
      await page.getByTestId(`live-end-${hex}`).press("Enter");
      await says(page, "live-will", `Session ${hex} will be disconnected`);
      await page.keyboard.press("Tab");
      await page.keyboard.press("Enter");
      await says(page, "live-outcome", "disconnected");
      await until(sessions, (all) => !all.some((it) => it.id === id && it.address), "the disconnect");
    });

    mainTest("every znode has an address, which survives a reload and Back", async () => {
      const odd = "a b?c#d%41&한";
      await put(`/odd/${encodeURIComponent(odd)}`, "odd");
      await put("/odd", "parent");
      const page = await visit("#/znodes/odd", { permissions: ["clipboard-read", "clipboard-write"] });
      await page.getByTestId("open:/odd").click();
      await page.getByTestId(`znode:/odd/${odd}`).click();
      await shows(page, "odd");
      await page.getByTestId("browser-copy").click();
      await says(page, "live-outcome", "Link copied");
      assert.equal(await page.evaluate(() => navigator.clipboard.readText()), page.url());
      await page.reload();
      await shows(page, "odd");
      await page.getByTestId(`znode:/odd/${odd}`).waitFor();
      await page.goBack();
      await shows(page, "parent");
      await page.getByTestId("live-cluster").click();
      await page.getByTestId("live-sessions").waitFor();
      await page.goBack();
      await shows(page, "parent");
      await says(await visit("#/znodes/a//b"), "live-unread", "not a valid znode path");
      const early = await visit("#/znodes/odd/later");
      await says(early, "live-unread", "does not exist");
      await put("/odd/later", "here");
      await shows(early, "here");
    });

    test("the tree is read a page at a time, searched by any part of a path, and follows changes", async () => {
      for (let number = 100; number < 220; number += 1) await put(`/many/child-${number}`, "x");
      await put("/app/mail/config", '{"limit":20}');
      const page = await visit("#/znodes/many/child-219");
      await page.getByTestId("znode:/many/child-219").waitFor();
      const rows = page.locator('[data-testid^="znode:/many/"]');
      assert.equal(await rows.count(), 101);
      await page.getByTestId("live-next").click();
      await rows.nth(119).waitFor();
      await page.getByTestId("live-seek").fill("AIL/conf");
      await says(page, "browser-matches", "1 match");
      await page.getByTestId("znode:/app/mail/config").click();
      await shows(page, '{"limit":20}');
      await page.getByTestId("live-seek").fill("");
      await put("/app/mail/config", '{"limit":30}');
      await shows(page, '{"limit":30}');
      await put("/app/main", "new");
      await page.getByTestId("znode:/app/main").waitFor();
    });

    safetyTest("a stale save is refused, and the draft stays until it is saved on purpose", async () => {
      await put("/stale", "one");
      const page = await edit("/stale");
      await page.getByTestId("live-value").fill("mine");
      await put("/stale", "theirs");
      await says(page, "browser-conflict", "theirs");
      await page.getByTestId("live-save").click();
      await says(page, "live-outcome", "another client changed it first");
      assert.equal(String(await stored("/stale")), "theirs");
      await page.getByTestId("znode:/zookeeper").click();
      await shows(page, "");
      await page.goBack();
      await shows(page, "mine");
      await page.getByTestId("browser-rebase").click();
      await page.getByTestId("live-save").click();
      await says(page, "live-outcome", "Saved");
      assert.equal(String(await stored("/stale")), "mine");
    });

    test("znodes are created, limited, and deleted after they were counted", async () => {
      await put("/edit/a/b", "deep");
      const page = await edit("/edit");
      await page.getByTestId("browser-new").click();
      await page.getByTestId("live-yes").click();
      await says(page, "live-outcome", "name after the last /");
      await page.getByTestId("browser-path").fill("/edit/a");
      await page.getByTestId("live-yes").click();
      await says(page, "live-outcome", "already exists");
      await page.getByTestId("browser-path").fill("/edit/c");
      await confirm(page);
      await page.waitForURL(/#\/znodes\/edit\/c$/);
      await page.goBack();
      await page.getByTestId("browser-edit-quota").click();
      await page.getByRole("dialog").getByLabel("Znodes").fill("4");
      await confirm(page);
      await says(page, "live-quota", "4 / 4");
      assert.notEqual((await servers.ask(1, "znodes/edit/d", { method: "PUT", body: "" })).status, 200);
      await page.getByTestId("browser-new").click();
      await page.getByTestId("browser-path").fill("/edit/d");
      await page.getByTestId("live-yes").click();
      await says(page, "live-outcome", "the quota of /edit: 4 of 4 znodes");
      await page.keyboard.press("Escape");
      await page.getByTestId("live-delete").click();
      await says(page, "live-doomed", "4 znodes in all");
      servers.run("delete", "/edit/c");
      await page.getByTestId("live-yes").click();
      await says(page, "live-outcome", "counted again");
      await says(page, "live-doomed", "3 znodes in all");
      await confirm(page);
      await page.getByTestId("znode:/edit").waitFor({ state: "detached" });
      assert.equal((await servers.ask(1, "znodes/edit?latest")).status, 404);
    });

    test("quotas and ACLs follow what the command line does", async () => {
      await put("/team/q", "one");
      servers.run("setquota", "-N", "20", "/team/q");
      const page = await edit("/team");
      await page.getByTestId("live-quota").getByRole("link", { name: "/team/q" }).click();
      await says(page, "live-quota", "1 / 20");
      await put("/team/q/a", "");
      await says(page, "live-quota", "2 / 20");
      servers.run("delquota", "/team/q");
      await says(page, "live-quota", "No hard limit");
      await page.goBack();
      for (const [limit, shown] of [["9", "3 / 9"], ["", "No hard limit"]]) {
        await page.getByTestId("browser-edit-quota").click();
        await page.getByRole("dialog").getByLabel("Znodes").fill(limit);
        await confirm(page);
        await says(page, "live-quota", shown);
      }
      assert.match(String(servers.run("listquota", "/team")), /does not exist/);
      servers.run("acl", "set", "/team", `digest:${ANN}:cdrwa`);
      await says(page, "live-unread", "Access denied");
    });

    mainTest("signing in again replaces the user, and signing out hides what it could read", async () => {
      await put("/mine", "private");
      const page = await visit("#/znodes/mine");
      await page.getByTestId("live-sign-in").click();
      await signIn(page, "ann", "wrong");
      await page.getByTestId("live-change-user").click();
      await signIn(page, "ann", "secret");
      await says(page, "live-who", "Signed in as ann · administrator");
      await page.getByTestId("browser-edit-acl").click();
      await page.getByTestId("browser-acl-entry").getByRole("textbox").fill("auth:");
      await confirm(page);
      const acl = String(servers.run("acl", "get", "/mine", "--auth", "digest:ann:secret"));
      assert.ok(acl.includes(ANN) && acl.match(/ann:/g).length === 1, acl);
      await page.getByTestId("live-sign-out").click();
      await says(page, "live-unread", "Access denied");
      await says(page, "live-state", "for administrators only");
    });

    test("two clicks lead from a lock to the session of its holder", async () => {
      await put("/lock", "");
      const page = await edit("/");
      const contend = (name) => page.evaluate((path) => new Promise((done) => {
        const socket = new WebSocket(`ws://${location.host}/ws`);
        const requests = [{ op: "connect" }, { op: "create", path, mode: "ephemeral_sequential" }];
        const replies = [];
        socket.onopen = () => requests.forEach((request, id) => socket.send(JSON.stringify({ id, ...request })));
        socket.onmessage = ({ data }) => replies.push(JSON.parse(data)) === requests.length && done(Number(replies[0].ok.session));
        window[path] = socket;
      }), `/lock/${name.repeat(32)}__lock__`);
      const [holder, waiter] = [await contend("f"), await contend("0")];
      const hex = (id) => `0x${id.toString(16)}`;
      await page.getByTestId("znode:/lock").click();
      const rows = page.getByTestId("browser-contender");
      await rows.nth(1).waitFor();
      assert.deepEqual(await rows.allTextContents(), [`0000000000holds the lock${hex(holder)}`, `0000000001waiting${hex(waiter)}`]);
      await rows.first().getByRole("link", { name: hex(holder) }).click();
      await page.getByTestId(`live-end-${hex(holder)}`).waitFor();
      await says(page, "live-rows", "127.0.0.1:");
      await page.getByTestId("live-filter").fill(String(waiter));
      await page.getByTestId("live-filter").press("Enter");
      await page.getByTestId(`live-end-${hex(waiter)}`).waitFor();
      assert.equal(await page.getByTestId("live-rows").locator("tbody tr").count(), 1);
      await says(page, "live-age", "As of");
      // Confirm appears where End was, and must not take the second click.
      await page.getByTestId(`live-end-${hex(waiter)}`).click();
      await page.getByTestId("live-yes").dispatchEvent("click", { detail: 2 });
      await page.getByTestId("live-no").click();
      assert.equal(await page.getByTestId("live-outcome").count(), 0);
    });

    safetyTest("an ACL is edited, and a refused save says so", async () => {
      await put("/guarded", "one");
      const page = await edit("/guarded");
      await page.getByTestId("browser-edit-acl").click();
      const entries = page.getByTestId("browser-acl-entry");
      for (const name of ["create", "write", "delete", "admin"]) await entries.getByLabel(name).uncheck();
      await page.getByText("No entry has the admin permission").waitFor();
      await page.getByTestId("browser-acl-add").click();
      await entries.last().getByRole("textbox").fill(`digest:${ANN}`);
      await entries.last().getByLabel("admin").check();
      await confirm(page);
      // The page now sees the hash masked, and must not save that.
      await says(page, "browser-acl", "requires the admin permission");
      await says(page, "browser-acl", "digest:ann");
      await page.getByTestId("live-value").fill("two");
      await page.getByTestId("live-save").click();
      await says(page, "live-outcome", "Access denied");
      assert.equal(String(await stored("/guarded")), "one");
    });

    test("a znode's kind, dates, author, owner and watchers are named", async () => {
      servers.run("create", "/kinds", "--container");
      servers.run("create", "/kinds/short", "1", "--ttl", "1h");
      const page = await edit("/kinds");
      await says(page, "browser-kind", "Container");
      // Another client, which owns a znode and watches the subtree for as long as the page is open.
      const session = await page.evaluate(() => new Promise((done) => {
        const socket = new WebSocket(`ws://${location.host}/ws`);
        const requests = [{ op: "connect" }, { op: "create", path: "/kinds/mine", mode: "ephemeral" }, { op: "add_watch", path: "/kinds", recursive: true }];
        const replies = [];
        socket.onopen = () => requests.forEach((request, id) => socket.send(JSON.stringify({ id, ...request })));
        socket.onmessage = ({ data }) => replies.push(JSON.parse(data)) === requests.length && done(Number(replies[0].ok.session));
        window.other = socket;
      }));
      await page.getByTestId("open:/kinds").click();
      await page.getByTestId("znode:/kinds/short").click();
      await says(page, "browser-kind", "TTL 3600000 ms");
      await says(page, "live-author", "ip:127.0.0.1");
      const { stat } = await (await servers.ask(1, "znodes/kinds/short")).json();
      await page.getByTestId("browser-made").filter({ hasText: new Date(stat.ctime_ms).toISOString().slice(0, 19).replace("T", " ") }).waitFor();
      await page.getByTestId("znode:/kinds/mine").click();
      await says(page, "browser-owner", `0x${session.toString(16)} 127.0.0.1:`);
      await says(page, "browser-owner", "via node 1");
      await says(page, "browser-watchers", "recursive, set on /kinds");
    });

    test("it needs no pointer", async () => {
      await put("/keys/a", "one");
      const page = await visit("#/znodes/keys");
      const focused = () => page.evaluate(() => document.activeElement.dataset.testid);
      const tabTo = (id) => until(() => page.keyboard.press("Tab").then(focused), (now) => now === id, id);
      await shows(page, "");
      await tabTo("znode:/keys");
      await page.keyboard.press("ArrowRight");
      await page.getByTestId("znode:/keys/a").waitFor();
      for (const key of ["ArrowDown", "Enter"]) await page.keyboard.press(key);
      await shows(page, "one");
      await tabTo("browser-unlock");
      await page.keyboard.press("Enter");
      await until(focused, (now) => now === "live-user");
      await page.keyboard.press("Enter");
      await page.getByTestId("live-sign-out").waitFor();
      await shows(page, "one");
      await tabTo("live-value");
      for (const key of ["End", "!", "Control+s"]) await page.keyboard.press(key);
      await says(page, "live-outcome", "Saved");
      assert.equal(String(await stored("/keys/a")), "one!");
      await tabTo("browser-edit-acl");
      await page.keyboard.press("Enter");
      await page.getByRole("dialog").waitFor();
      await page.keyboard.press("Escape");
      await until(focused, (now) => now === "browser-edit-acl");
    });

    test("it fits a laptop and a phone, in both languages and themes, without barriers", async () => {
      await put("/fits", `{"key":"${"long ".repeat(60)}",\n"n":1}`);
      for (const [width, height, locale, colorScheme] of [[1280, 800, "en-GB", "light"], [390, 844, "ko-KR", "dark"]]) {
        const page = await visit("#/znodes", { viewport: { width, height }, locale, colorScheme });
        const inSight = async (id) => {
          const box = await page.getByTestId(id).boundingBox();
          assert.ok(box && 0 <= box.x && box.x + box.width <= width && box.y + box.height <= height, `${id} at ${JSON.stringify(box)}`);
        };
        await page.getByTestId("znode:/fits").waitFor();
        for (const id of ["live-seek", "browser-new"]) await inSight(id);
        await page.getByTestId("znode:/fits").click();
        await page.getByTestId("browser-unlock").click();
        await signIn(page);
        await page.getByTestId("live-value").pressSequentially(" ");
        for (const id of ["browser-copy", "browser-hex", "live-delete", "browser-status", "live-save"]) await inSight(id);
        await page.evaluate(axe);
        assert.deepEqual(await barriers(page, `${width}`), []);
      }
    });
  });
}
