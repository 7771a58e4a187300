// The menu, and the tabs of the views that share one entry.

import { h, show } from "./dom.js";
import { many } from "./words.js";

/** @typedef {Record<string, {title: string, parent?: string}>} Views By the name in their URL. */

const GROUPS = {
  Messages: ["addresses", "subscriptions", "trace", "tap", "find"],
  Network: ["mesh", "connections", "links", "refusals"],
  System: ["rules", "log", "guide"],
};
/** The first of them has the menu entry. */
const CONFIGURATION = ["rules", "linkroutes", "autolinks", "users", "permissions", "certificates"];

/** On a narrow screen, the groups are behind a button. */
let open = false;

/**
 * @param {Views} views
 * @param {string} current
 * @param {number} problems
 */
export function showMenu(views, current, problems) {
  const selected = CONFIGURATION.includes(current) ? CONFIGURATION[0] : views[current].parent ?? current;
  const setOpen = (/** @type {boolean} */ value) => {
    open = value;
    showMenu(views, current, problems);
  };
  const follow = () => {
    if (open) document.getElementById("main")?.focus({ preventScroll: true }); // the entry is about to be hidden
    setOpen(false);
  };
  const entry = (/** @type {string} */ name) => h("a", { href: `#/${name}`, "aria-current": name === selected && "page", onclick: follow },
    name === CONFIGURATION[0] ? "Configuration" : views[name].title,
    name === "problems" && problems > 0 && h("span", { class: "badge", "aria-label": many(problems, "problem") }, `${problems}`));
  show(document.querySelector("header nav"),
    entry("problems"),
    h("button", { "aria-expanded": `${open}`, onclick: () => setOpen(!open) }, "Menu"),
    h("div", { class: "groups" }, Object.entries(GROUPS).map(([title, names]) =>
      h("div", { role: "group", "aria-label": title }, h("span", { "aria-hidden": "true" }, title), names.map(entry)))));
}

/**
 * @param {Views} views
 * @param {string} current
 */
export const tabs = (views, current) => CONFIGURATION.includes(current) && h("nav", { class: "tabs", "aria-label": "Configuration" },
  CONFIGURATION.map((name) => h("a", { href: `#/${name}`, "aria-current": name === current && "page" }, views[name].title)));
