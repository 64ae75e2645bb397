// The published site, below a subpath: its links, figures, diagrams and search.
import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync, readFileSync, readdirSync } from "node:fs";
import { createServer } from "node:http";
import { extname, join } from "node:path";
import { after, test } from "node:test";
import { pathToFileURL } from "node:url";

import { LIMIT, TYPES } from "./support/tab.mjs";

const { OTTERKEEPER_WWW: site, OTTERKEEPER_PLAYWRIGHT, OTTERKEEPER_CHROMIUM } = process.env;
const pages = readdirSync(join(site, "manual")).filter((it) => /(?<!^toc)\.html$/.test(it));

/** The file at a URL, if it is part of the site. */
function fileAt(url) {
  const path = url.href.startsWith(home) && url.pathname.slice("/otters".length);
  const file = path && join(site, path.replace(/\/$/, "/index.html"));
  return file && existsSync(file) && file;
}

const server = createServer((request, response) => {
  const file = fileAt(new URL(request.url, home));
  if (!file) return response.writeHead(404).end();
  response.writeHead(200, { "content-type": TYPES[extname(file)] ?? "text/plain" });
  response.end(readFileSync(file));
}).listen(0, "127.0.0.1");
await once(server, "listening");
const home = `http://127.0.0.1:${server.address().port}/otters/`;
const { chromium } = await import(pathToFileURL(join(OTTERKEEPER_PLAYWRIGHT, "index.mjs")));
const browser = await chromium.launch({ executablePath: OTTERKEEPER_CHROMIUM });
after(async () => {
  await browser.close();
  server.close();
});

/** A test that fails if a script throws, or if anything but a file of the site is requested. */
function visit(name, width, body) {
  test(name, { timeout: 5 * 60_000 }, async () => {
    const viewport = { width, height: 664 };
    const page = await browser.newPage({ viewport, locale: "en-GB", serviceWorkers: "block" });
    const wrong = [];
    page.setDefaultTimeout(LIMIT);
    page.on("pageerror", (error) => wrong.push(error.message));
    await page.route(
      (url) => !fileAt(url),
      (route) => (wrong.push(route.request().url()), route.abort()),
    );
    await body(page).finally(() => page.close());
    assert.deepEqual(wrong, []);
  });
}

visit("every page of the manual fits a phone, with its links and diagrams", 390, async (page) => {
  const dead = [];
  let diagrams = 0;
  for (const name of pages) {
    await page.goto(`${home}manual/${name}`);
    for (const diagram of await page.locator(".mermaid").all()) {
      await diagram.locator('> svg[aria-roledescription]:not([aria-roledescription="error"])').waitFor();
      diagrams++;
    }
    const overflow = await page.$eval(".content", (it) => it.scrollWidth - it.clientWidth);
    assert.equal(overflow, 0, name);
    const links = await page.$$eval("a[href]", (all) => all.map((it) => it.href));
    for (const url of links.map((it) => new URL(it)).filter((it) => home.startsWith(it.origin))) {
      const [file, id] = [fileAt(url), decodeURIComponent(url.hash.slice(1))];
      const needsId = id && !id.startsWith("/");
      if (!file || (needsId && !readFileSync(file, "utf8").includes(`id="${id}"`)))
        dead.push(`${name}: ${url}`);
    }
  }
  assert.deepEqual(dead, []);
  assert.ok(pages.length > 30 && diagrams >= 3);
});

visit("the playground and the manual link to each other, and figures run", 1280, async (page) => {
  await page.goto(home);
  await page.getByTestId("manual").click();
  await page.waitForSelector("a.figure");
  assert.equal(await page.locator("main iframe").count(), 0);
  for (let figure = 0; figure < 5; figure++) {
    await page.locator("a.figure").first().press("Enter");
    await page.frameLocator("main iframe").getByTestId("lesson-text").waitFor();
    await page.$eval("main iframe", (it) => it.remove());
  }
  await page.locator(".to-playground").click();
  await page.getByTestId("split-network").waitFor();
});

visit("a newcomer's questions are answered in the first three results", 1280, async (page) => {
  const missed = [];
  for (const [question, answer] of [
    ["what is a znode", "introduction.html#znodes"],
    ["how many servers do I need", "introduction.html#majorities"],
    ["is it ready for production", "comparison.html"],
    ["compared with etcd", "comparison.html"],
    ["what is a fencing token", "recipes.html#fencing-tokens"],
    ["how do I install it", "deploy.html#install"],
    ["migrate from ZooKeeper", "from-zookeeper.html"],
    ["restore a backup", "recovery.html#restore-a-backup"],
    ["how much memory", "deploy.html#sizing"],
    ["enable TLS", "security.html"],
    ["세션", "introduction.ko.html#세션"],
    ["펜싱", "introduction.ko.html#락"],
    ["ephemeral znode 삭제", "introduction.ko.html#세션"],
    ["정족수", "glossary.html"],
  ]) {
    await page.goto(`${home}manual/?search=${encodeURIComponent(question)}`);
    await page.waitForSelector("#mdbook-searchresults a");
    const found = await page.$$eval("#mdbook-searchresults a", (all) =>
      all.slice(0, 3).map((it) => it.pathname.split("/").pop() + decodeURIComponent(it.hash)),
    );
    const isMixed = /^[ -~]+$/.test(question) && found.some((result) => result.includes(".ko."));
    if (isMixed || !found.some((it) => it.startsWith(answer))) missed.push(`${question}: ${found}`);
  }
  assert.deepEqual(missed, []);
});

visit("links in the text are underlined", 1280, async (page) => {
  await page.goto(`${home}manual/introduction.html`);
  const lines = await page.$$eval("main :is(p, li) > a:not(.figure)", (links) =>
    links.map((link) => getComputedStyle(link).textDecorationLine),
  );
  assert.deepEqual(new Set(lines), new Set(["underline"]));
});
