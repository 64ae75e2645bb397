// A recording of real servers in the place of a run: it stands on the stage, is played forth and back, and cannot be changed.
// `../incident.flight` was saved by `otterkeeper flight save --with-data` from three servers, a while after the
// leader was killed.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

import { safetyTest } from "../support/suite.mjs";
import { drawn, leader, moment, press } from "../support/tab.mjs";

const incident = readFileSync(new URL("../incident.flight", import.meta.url));

export function flight({ open }) {
  const pick = async (page, buffer) => {
    await page.getByTestId("export").click();
    await page.getByTestId("import-file").setInputFiles({ name: "monday.flight", mimeType: "application/octet-stream", buffer });
  };

  safetyTest("a flight recording stands on the stage, forth and back, and cannot be changed", async () => {
    const page = await open();
    await pick(page, incident);
    const line = page.getByTestId("recorded");
    await line.getByText("real servers").waitFor();
    const log = await page.getByTestId("recorded-log").innerText();
    assert.match(log, /were replayed, and the state hash that the nodes exchanged matches/);
    assert.equal(await page.locator('[data-testid^="node-"][data-role]').count(), 3);
    const begun = await moment(page);

    // The election, and the old leader is gone.
    await page.getByTestId("newest").click();
    await drawn(page);
    const fresh = await leader(page);
    const down = page.locator('[data-testid^="node-"][data-role="down"]');
    assert.equal(await down.count(), 1);
    const story = page.getByTestId("story");
    assert.match(await story.innerText(), new RegExp(`Node ${fresh.id}`));

    // Back to the moment before it.
    await page.evaluate((us) => window.otterkeeper.seek(us), begun.us);
    await drawn(page);
    const before = await leader(page);
    assert.ok(before.term < fresh.term && before.id !== fresh.id, JSON.stringify({ before, fresh }));
    assert.equal(await down.count(), 0);
    assert.equal((await moment(page)).events, begun.events);

    // Messages cross the space-time diagram.
    await press(page, "v");
    await page.locator('[data-testid="lanes"]').waitFor();

    // Nothing can be done to servers of the past.
    await page.getByTestId(`node-${before.id}`).click();
    await press(page, "k");
    assert.equal(await down.count(), 0);
    await page.close();
  });

  safetyTest("a damaged flight recording is refused, and the run goes on", async () => {
    const page = await open();
    await pick(page, incident.subarray(0, incident.length / 2));
    await page.getByTestId("notice").getByText("damaged").waitFor();
    assert.equal(await page.getByTestId("recorded").count(), 0);
    assert.equal(await page.locator('[data-testid^="node-"][data-role]').count(), 5);
    await page.close();
  });
}
