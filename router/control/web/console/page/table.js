// A table that can be searched and sorted. It shows the first rows, and more on request: thousands of rows would make
// the page slow, and nobody reads them.

import { h } from "./dom.js";
import { RouterSearch, matches, wordsOf } from "./search.js";
import { MAX_ROWS, containing } from "./selection.js";
import { recall, remember } from "./visit.js";
import { many, number } from "./words.js";

const FIRST = 50;
export const TYPING = 400; // milliseconds without a key before the routers are asked

/**
 * @param {string} label
 * @param {string} value
 * @param {(text: string) => void} changed
 */
export const searchBox = (label, value, changed) => h("input", {
  type: "search", placeholder: `${label} (press /)`, "aria-label": label, value, oninput: (/** @type {{target: HTMLInputElement}} */ e) => changed(e.target.value),
});

/** Tables are made once, when their modules load, so their numbers are the same after a reload. */
let tables = 0;

export class Table {
  #name = `table ${++tables}`;
  #defaults;
  /** The attributes that routers search. */
  #searched = [];
  #lastSearch = new RouterSearch("");

  /**
   * Columns have a title, a value to sort and search by, and maybe show, which makes what is shown, and numeric.
   * @param {string} sort the title of the column to sort by at first; with "-" before it, the largest first
   */
  constructor(columns, sort, first = FIRST) {
    this.columns = columns;
    this.#defaults = { by: sort.replace("-", ""), descending: sort.startsWith("-"), text: "", most: first };
  }

  /** What the user has chosen on this visit. */
  get #settings() {
    const saved = recall(this.#name);
    return this.columns.some((c) => c.title === saved?.by) ? saved : this.#defaults; // an upgrade may have changed the tables
  }

  #set(changes) {
    remember(this.#name, { ...this.#settings, ...changes });
  }

  get text() {
    return this.#settings.text;
  }

  get #routerSearch() {
    if (this.#lastSearch.text !== this.text) this.#lastSearch = new RouterSearch(this.text);
    return this.#lastSearch;
  }

  get #sortColumn() {
    return this.columns.find((c) => c.title === this.#settings.by);
  }

  /**
   * Returns what routers are asked for. From now on the table reloads a long list when it is searched or sorted.
   * @param {string} type of the entities
   * @param {string[]} searched the attributes that routers search
   * @param {string[]} fallback their order when the sorted column has none
   * @returns {import("./selection.js").Selection}
   */
  selection(type, searched, fallback = []) {
    this.type = type;
    this.#searched = searched;
    const { descending } = this.#settings;
    const order = this.#sortColumn.order?.map((name) => (descending ? `-${name}` : name));
    return { search: containing(searched, this.#routerSearch.next()), orderBy: order ?? fallback, limit: MAX_ROWS };
  }

  /** Reports whether routers search a column of a long list. */
  #isNameColumn(column) {
    return Boolean(column.order?.some((name) => this.#searched.includes(name)));
  }

  #change(changes, page) {
    this.#set(changes);
    page.draw();
    clearTimeout(this.reload);
    if (page.management?.sizes.long(this.type)) this.reload = setTimeout(() => page.refresh(), TYPING);
  }

  /** Reports whether the routers have yet to answer the search of a long list. */
  isLoading(page) {
    return Boolean(page.management?.sizes.long(this.type)) && !this.#routerSearch.isAnswered(page.loadedAt);
  }

  search(page, label) {
    return searchBox(label, this.text, (text) => this.#change({ text, most: FIRST }, page));
  }

  /** Omitted is how many more rows the routers have. */
  render(rows, page, omitted = 0) {
    const words = wordsOf(this.text), { descending, most } = this.#settings;
    const found = words.length ? rows.filter((r) => matches(this.columns, r, words)) : rows;
    if (words.length && page.management?.sizes.long(this.type) && !this.isLoading(page)) {
      const reload = this.#routerSearch.observe(rows, found.length > 0, this.columns.filter((c) => !this.#isNameColumn(c)));
      if (reload) page.refresh();
    }
    const column = this.#sortColumn, sign = descending ? -1 : 1;
    const order = (a, b) => (typeof a === "number" ? a - b : String(a).localeCompare(String(b)));
    const keyed = found.map((r) => [(column.sortKey ?? column.value)(r), r]);
    keyed.sort(([a], [b]) => (a == null) - (b == null) || (a == null ? 0 : sign * order(a, b)));
    const shown = keyed.slice(0, most);
    return h("div", { key: this.#name },
      shown.length > 1 && this.#sortControls(page),
      shown.length > 0 && h("div", { class: "scroll", key: "rows" }, h("table", {},
        h("thead", {}, h("tr", {}, this.columns.map((c) => h("th", { scope: "col", class: c.numeric ? "number" : null,
          "aria-sort": c === column ? (descending ? "descending" : "ascending") : null },
        c.title && h("button", { onclick: () => this.#sort(c, page) }, c.title))))),
        h("tbody", {}, shown.map(([, r]) => h("tr", { key: r.key, class: r.class }, this.columns.map((c) => cell(c, r))))))),
      h("p", { class: "quiet", key: "count" }, this.#count({ rows, found: found.length, shown: shown.length, omitted }, page)));
  }

  /** Says how many rows there are, and what the search could not cover. */
  #count({ rows, found, shown, omitted }, page) {
    if (this.isLoading(page) || (!found && this.#routerSearch.inconclusive)) return "Loading…";
    const words = wordsOf(this.text), long = page.management?.sizes.long(this.type);
    const total = this.#routerSearch.partial ? found : found + omitted;
    const parts = [];
    if (!found) {
      parts.push(words.length ? "No rows match this search." : "This list is empty.");
    } else if (total > shown) {
      const more = () => {
        this.#set({ most: 4 * this.#settings.most });
        page.draw();
      };
      parts.push(`${number(shown)} of ${number(total)} rows are shown. `, found > shown ? h("button", { class: "small", onclick: more }, "Show more") : "Search or sort to see others.");
    } else if (words.length) {
      parts.push(`${long ? many(found, "row") : `${number(found)} of ${many(rows.length, "row")}`} ${found === 1 ? "matches" : "match"}.`);
    }
    if (words.length && long) {
      const titles = this.columns.filter((c) => this.#isNameColumn(c)).map((c) => c.title);
      parts.push(` This list is long, so a search may miss words outside the ${titles.length === 1 ? "column" : "columns"} ${new Intl.ListFormat("en-GB").format(titles)}.`);
    }
    if (rows.cut) parts.push(" There are more rows than this page can show.");
    return parts;
  }

  /** A phone shows these in place of the table's head. */
  #sortControls(page) {
    const column = this.#sortColumn, columns = this.columns.filter((c) => c.title);
    return h("div", { class: "sort", key: "sort" },
      h("label", {}, "Sort by", h("select", { onchange: (e) => this.#sort(columns[e.target.selectedIndex], page) },
        columns.map((c) => h("option", { selected: c === column }, c.title)))),
      h("button", { onclick: () => this.#sort(column, page) }, this.#settings.descending ? "Descending ↓" : "Ascending ↑"));
  }

  #sort(column, page) {
    const descending = column === this.#sortColumn ? !this.#settings.descending : Boolean(column.numeric);
    this.#change({ by: column.title, descending }, page);
  }
}

/**
 * A phone leaves out the cells that are blank or zero.
 * @param {import("./types.js").Column} column
 * @param {import("./types.js").Entity} row
 */
function cell(column, row) {
  const td = h("td", { class: column.numeric ? "number" : null, "data-title": column.title }, column.show ? column.show(row) : text(column.value(row)));
  const zero = column.numeric && column.value(row) === 0 && !td.querySelector("small");
  if (zero || ["", "–"].includes(td.textContent)) td.classList.add("blank");
  return td;
}

const text = (v) => (v == null ? "–" : typeof v === "number" ? number(v) : `${v}`);
