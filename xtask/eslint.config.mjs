// ESLint's recommended rules. `cargo xtask test rest` applies them to new files.
import js from "@eslint/js";
import globals from "globals";

const { default: typescript } = await import(`${process.env.OTTERKEEPER_TYPESCRIPT_ESLINT}/dist/index.js`);

// Browser tests run in Node and pass functions to the page, so they use the globals of both.
export default [
  js.configs.recommended,
  { languageOptions: { globals: { ...globals.browser, ...globals.node } } },
  ...typescript.configs.recommended.map((config) => ({ ...config, files: ["**/*.{ts,cts}"] })),
];
