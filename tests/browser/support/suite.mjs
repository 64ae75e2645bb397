// Which browser tests run. OTTERKEEPER_STORIES is `main`, `safety` or `other`; without it, all run.
import { test as always } from "node:test";

const only = (suite) => ((process.env.OTTERKEEPER_STORIES ?? suite) === suite ? always : always.skip);

/** A story of the main suite. */
export const mainTest = only("main");

/** A story about security, lost edits, or stored runs and links, which CI adds. */
export const safetyTest = only("safety");

/** Any other story. */
export const test = only("other");
