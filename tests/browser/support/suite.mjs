// Which browser tests run. OTTERKEEPER_STORIES is `main` in the main suite and `rest` in the rest; without it, all run.
import { test as always } from "node:test";

const unless = (suite) => (process.env.OTTERKEEPER_STORIES === suite ? always.skip : always);

/** A story of the main suite. */
export const mainTest = unless("rest");

/** Any other story. */
export const test = unless("main");
