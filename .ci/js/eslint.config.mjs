import js from "@eslint/js";
import globals from "globals";

// The web console runs in a browser; everything else runs in Node.js.
const browser = ["router/**/*.{js,mjs}"];

export default [
  js.configs.recommended,
  { files: browser, languageOptions: { globals: globals.browser } },
  { ignores: browser, languageOptions: { globals: globals.node } },
];
