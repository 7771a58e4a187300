// A table that can be searched and sorted. It shows the first rows, and more on request: thousands of rows would make
// the page slow, and nobody reads them.

import { h } from "./dom.js";
import { MAX_ROWS, containing } from "./selection.js";
import { number } from "./words.js";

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

export class Table {
  /**
   * Columns have a title, a value to sort and search by, and maybe show, which makes what is shown, and numeric.
   * @param {string} sort the title of the column to sort by at first; with "-" before it, the largest first
   */
  constructor(columns, sort, first = FIRST) {
    this.columns = columns;
    this.descending = sort.startsWith("-");
    this.by = sort.replace("-", "");
    this.text = "";
    this.most = first;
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
    const order = this.columns.find((c) => c.title === this.by).order?.map((name) => (this.descending ? `-${name}` : name));
    return { search: containing(searched, this.words()), orderBy: order ?? fallback, limit: MAX_ROWS };
  }

  words() {
    return this.text.toLowerCase().split(/\s+/).filter(Boolean);
  }

  changed(page) {
    page.draw();
    clearTimeout(this.reload);
    if (page.management?.sizes.long(this.type)) this.reload = setTimeout(() => page.refresh(), TYPING);
  }

  search(page, label) {
    return searchBox(label, this.text, (text) => { this.text = text; this.most = FIRST; this.changed(page); });
  }

  /** Omitted is how many more rows the routers have. */
  render(rows, page, omitted = 0) {
    const words = this.words();
    const found = words.length ? rows.filter((r) => words.every((w) => this.columns.some((c) => String(c.value(r) ?? "").toLowerCase().includes(w)))) : [...rows];
    const column = this.columns.find((c) => c.title === this.by), sign = this.descending ? -1 : 1;
    const order = (a, b) => (typeof a === "number" ? a - b : String(a).localeCompare(String(b)));
    const keyed = found.map((r) => [column.value(r), r]);
    keyed.sort(([a], [b]) => (a == null) - (b == null) || (a == null ? 0 : sign * order(a, b)));
    const shown = keyed.slice(0, this.most);
    return [
      h("div", { class: "scroll" }, h("table", {},
        h("thead", {}, h("tr", {}, this.columns.map((c) => h("th", { scope: "col", class: c.numeric ? "number" : null,
          "aria-sort": c.title === this.by ? (this.descending ? "descending" : "ascending") : null },
        h("button", { onclick: () => this.sort(c, page) }, c.title))))),
        h("tbody", {}, shown.map(([, r]) => h("tr", { key: r.key, class: r.class }, this.columns.map((c) => cell(c, r))))))),
      h("p", { class: "quiet" }, found.length + omitted > shown.length
        ? [`${number(shown.length)} of ${number(found.length + omitted)} rows are shown. `, found.length > shown.length
          ? h("button", { class: "small", onclick: () => { this.most *= 4; page.draw(); } }, "Show more") : "Search or sort to see others."]
        : words.length > 0 && `${number(found.length)} of ${number(rows.length)} rows match.`, !rows.length && "This list is empty.", rows.cut && " There are more rows than this page can show."),
    ];
  }

  sort(column, page) {
    this.descending = column.title === this.by ? !this.descending : Boolean(column.numeric);
    this.by = column.title;
    this.changed(page);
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
