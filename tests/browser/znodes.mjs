// The znode browser, on real servers with an admin token and protected znodes.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { after, afterEach, before, describe } from "node:test";

import { cluster } from "./servers.mjs";
import { mainTest, test } from "./suite.mjs";
import { LIMIT, until } from "./tab.mjs";

/** A story that takes longer than this hangs. */
const HANGS = 5 * 60_000;
const TOKEN = "the-token-of-the-browser-tests";
/** The identity of the user ann, as an ACL names it. */
const ANN = `ann:${createHash("sha1").update("ann:secret").digest("base64")}`;

/** Stored bytes, what the editor shows of them, what is typed behind that, and the bytes that this adds. */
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

    async function signIn(page, user = "") {
      await page.getByTestId("live-user").fill(user);
      await page.getByTestId("live-token").fill(TOKEN);
      await page.getByTestId("live-unlock").click();
    }

    /** Opens a znode, with changes allowed. */
    async function edit(path, user) {
      const page = await visit("");
      await signIn(page, user);
      await page.getByTestId("live-znodes").click();
      await page.getByTestId(`znode:${path}`).click();
      return page;
    }

    mainTest("the editor shows the stored bytes, and a save changes only what was typed", async () => {
      for (const [name, bytes] of VALUES) await put(`/${name}`, bytes);
      const page = await edit("/crlf");
      for (const [name, bytes, shown, typed, added] of VALUES) {
        await page.getByTestId(`znode:/${name}`).click();
        await shows(page, shown);
        await page.getByTestId("live-value").press("Control+End");
        await page.keyboard.type(typed);
        await page.getByTestId("live-save").click();
        const saved = await until(() => stored(`/${name}`), (now) => !now.equals(Buffer.from(bytes)));
        assert.deepEqual(saved, Buffer.concat([Buffer.from(bytes), Buffer.from(added)]), name);
      }
    });

    mainTest("a znode that may be written but not read has no editor", async () => {
      servers.run("create", "/secret", "hunter22", "--acl", `world:anyone:w,digest:${ANN}:cdrwa`);
      const page = await edit("/secret");
      await page.getByTestId("live-unread").getByText("Access denied").waitFor();
      assert.equal(await page.getByTestId("live-value").count(), 0);
      assert.equal(await page.getByTestId("live-save").count(), 0);
      await shows(await edit("/secret", "ann:secret"), "hunter22");
    });

    test("a long value is cut between characters, says so, and cannot be saved", async () => {
      await put("/long", "한".repeat(30_000));
      const page = await edit("/long");
      await page.getByTestId("live-cut").getByText("first 65535 of 90000 bytes").waitFor();
      assert.equal(await page.getByTestId("live-data").innerText(), "한".repeat(21_845));
      assert.equal(await page.getByTestId("live-save").count(), 0);
    });

    mainTest("members, sessions, watches and charts are requested with the token", async () => {
      const page = await visit("");
      await page.getByTestId("live-sessions").click();
      await page.getByText("only administrators may see this").waitFor();
      await page.getByTestId("live-members").click();
      await signIn(page);
      await page.getByTestId("live-znodes").click();
      await page.getByTestId("znode:/zookeeper").waitFor();
      for (const side of ["live-sessions", "live-watches"]) {
        await page.getByTestId(side).click();
        await page.getByTestId("live-rows").getByText(/127\.0\.0\.1:/).first().waitFor();
      }
      await page.getByTestId("live-member-3").waitFor();
      await page.getByTestId("live-figures").click();
      await page.getByTestId("figure-writes").waitFor();
    });
  });
}
