// Building blocks of the views.

import { fitted, h } from "./dom.js";
import { peerName } from "./peers.js";
import { Table } from "./table.js";
import { bytes, number, rate } from "./words.js";

/** @typedef {import("./types.js").Column} Column */
/** @typedef {import("./types.js").Content} Content */
/** @typedef {import("./types.js").Entity} Entity */
/** @typedef {import("./types.js").Page} Page */

/** @type {(view: string, argument: string) => string} */
export const viewURL = (view, argument) => (argument ? `#/${view}/${encodeURIComponent(argument)}` : `#/${view}`);

/**
 * @param {string} view
 * @param {string} argument
 * @param {Content} text
 */
export const linkTo = (view, argument, text = fitted(argument, false)) => h("a", { href: viewURL(view, argument) }, text);

/**
 * The container ID follows a user name, to tell that user's clients apart.
 * @param {Entity} c a connection
 */
export const containerNote = (c) => c.container && c.container !== peerName(c)
  && [" ", h("span", { class: "container", title: c.container }, fitted(c.container.replace(/(-[\da-f]{4}){3}-[\da-f]{12}/i, "…")))];

/**
 * Links to a connection by its peer's name.
 * @param {string} key ROUTER/IDENTITY
 * @param {Entity} c the connection
 */
export const peerLink = (key, c) => [linkTo("connection", key, fitted(peerName(c) ?? "", false)), containerNote(c)];

/** @param {Entity} row with a level, a state and perhaps a reason */
export const pill = ({ level, state, reason }) => h("span", { class: `pill ${level}`, title: reason }, state);

/** @param {number | null} n */
export const byteRate = (n) => (n == null ? "–" : `${bytes(n)}/s`);

/** @param {number} seconds Unix time */
export const date = (seconds) => new Date(1000 * seconds).toLocaleString("en-GB", { dateStyle: "medium", timeStyle: "short" });

/** @type {Column} */
export const routerColumn = { title: "Router", value: (r) => r.router.id, show: (r) => linkTo("router", r.router.id) };

/** @type {Column} Sorts the worst first. */
export const stateColumn = { title: "State", value: (r) => r.state, sortKey: (r) => `${1 - ["mild", "severe"].indexOf(r.level)} ${r.state}`, show: pill };

/**
 * @param {string} className
 * @param {Record<string, Content | number>} values by label; absent ones are left out
 */
function definitions(className, values) {
  return h("dl", { class: className }, Object.entries(values).map(([label, v]) => v != null && v !== false && v !== ""
    && h("div", {}, h("dt", {}, label), h("dd", {}, typeof v === "number" ? number(v) : v))));
}

/** @param {Record<string, Content | number>} values */
export const tiles = (values) => definitions("tiles", values);

/**
 * @param {string} title
 * @param {Record<string, Content | number>} values
 */
export const facts = (title, values) => h("section", { class: "card" }, h("h2", {}, title), definitions("facts", values));

/**
 * The tiles that the mesh, a router and an address have in common.
 * @param {import("./history.js").History} history
 * @param {string} subject
 */
export const trafficFigures = (history, subject) => ({
  Sent: rate(history.rate(subject, "fromClients")),
  Delivered: rate(history.rate(subject, "toClients")),
  Waiting: history.levels(subject, "waiting").at(-1)?.value ?? 0,
  Unsettled: history.levels(subject, "unsettled").at(-1)?.value ?? 0,
});

/** @param {string[]} ids of routers that did not answer in full, or lack the entity type */
export const missingNote = (ids) => ids.length > 0 && h("p", { class: "mild" }, `Data from ${ids.join(", ")} is unavailable or incomplete.`);

/**
 * A view that lists the entities of one type at all routers.
 * @param {object} list
 * @param {string} list.title
 * @param {string} list.about
 * @param {string} list.type
 * @param {string} list.empty Shown instead of an empty table.
 * @param {string} list.guide The chapter that explains the subject.
 * @param {Column[]} list.columns
 * @param {string} list.sort
 * @param {string[]} [list.searched] For a list that may be long, the attributes that routers search.
 * @param {(entities: Entity[], page: Page) => Entity[] | Promise<Entity[]>} list.rows
 * @returns {import("./types.js").View<{found: Entity[], missing: string[], omitted: number}>}
 */
export function listView({ title, about, type, empty, guide, columns, sort, searched, rows }) {
  const table = new Table(columns, sort);
  return {
    title,
    every: 3,
    async load(page) {
      const { entities, missing, omitted } = await page.management.everywhere(page.routers, type, [], searched && table.selection(type, searched));
      return { found: await rows(entities, page), missing, omitted };
    },
    render: ({ found, missing, omitted }, page) => [
      h("h1", {}, title), h("p", { class: "quiet" }, about, " ", linkTo("guide", guide, "Learn more")),
      found.length || table.text || table.isLoading(page) ? [table.search(page, `Search ${title.toLowerCase()}`), table.render(found, page, omitted)] : h("p", { class: "card empty" }, empty),
      missingNote(missing),
    ],
  };
}

/**
 * Makes one row of the settings that are the same at several routers, so that differences stand out.
 * @param {Entity[]} entities
 * @param {Column[]} columns
 * @param {Page} page
 * @returns {Entity[]}
 */
export function acrossRouters(entities, columns, page) {
  /** @type {Map<string, Entity>} */
  const rows = new Map();
  for (const e of entities) {
    const key = JSON.stringify(columns.map((c) => c.value(e))), row = rows.get(key) ?? { ...e, key, routers: new Set() };
    rows.set(key, row);
    row.routers.add(e.router.id);
  }
  return [...rows.values()].map((row) => ({ ...row, where: row.routers.size === page.routers.length ? "all" : some([...row.routers]) }));
}

/** @param {string[]} ids */
const some = (ids) => ids.slice(0, 5).join(", ") + (ids.length > 5 ? ` and ${number(ids.length - 5)} more` : "");

/** @type {Column} For the rows of acrossRouters. */
export const routersColumn = { title: "Routers", value: (r) => r.where };
