// Which browser tests run. `cargo xtask test` sets OTTERKEEPER_STORIES=main and runs only the main stories; CI runs all.
import { test as always } from "node:test";

/** A main story: it runs in every suite. */
export const mainTest = always;

/** Any other story. */
export const test = process.env.OTTERKEEPER_STORIES === "main" ? always.skip : always;
