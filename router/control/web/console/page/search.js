// The search of a table.

import { textOf } from "./dom.js";
import { number } from "./words.js";

/** @typedef {import("./types.js").Column} Column */
/** @typedef {import("./types.js").Entity} Entity */

/** For how many loads a search that finds nothing looks at the first rows. A row's state may need several. */
const SAMPLE_LOADS = 5;

/** @param {string} text */
export const wordsOf = (text) => text.toLowerCase().split(/\s+/).filter(Boolean);

/**
 * Returns the text of a row in lower case: what its cells show, and the values that they abbreviate or format.
 * @param {Column[]} columns
 * @param {Entity} row
 */
function searchText(columns, row) {
  return columns.filter((c) => c.title).map((c) => {
    const value = c.value(row);
    if (c.show) return `${textOf(c.show(row))} ${typeof value === "string" ? value : ""}`;
    return typeof value === "number" ? `${number(value)} ${value}` : `${textOf(value)} ${value ?? ""}`;
  }).join(" ").toLowerCase();
}

/**
 * @param {Column[]} columns
 * @param {Entity} row
 * @param {string[]} words
 */
export function matches(columns, row, words) {
  const text = searchText(columns, row);
  return words.every((w) => text.includes(w));
}

/**
 * Decides which words of one search the routers are asked for when a list is long. Routers search only names, and do not know
 * labels such as the state "idle". So if they find nothing, the page samples the first rows of the list. A word that is a label
 * there is left to the page from then on.
 */
export class RouterSearch {
  /** @type {"new" | "asked" | "empty" | "sampling" | "decided"} */
  #state = "new";
  #loadsLeft = SAMPLE_LOADS;
  /** @type {string[]} */
  #labels = [];
  /** When the routers were first asked for the current words, by performance.now. */
  #askedAt = Infinity;

  /** @param {string} text */
  constructor(text) {
    this.text = text;
  }

  /** Whether the rows that routers omit need not match the search. */
  get partial() {
    return this.#state === "sampling" || this.#labels.length > 0;
  }

  /** Whether the sample is too young to show that nothing matches. A row gets its state with its second load. */
  get inconclusive() {
    return this.#state === "sampling" && this.#loadsLeft > SAMPLE_LOADS - 2;
  }

  /**
   * Reports whether the rows of a load are the answer to the current words.
   * @param {number} loadedAt when that load ended
   */
  isAnswered(loadedAt) {
    return loadedAt > this.#askedAt;
  }

  /** Returns the words for the next load. */
  next() {
    this.#askedAt = Math.min(this.#askedAt, performance.now());
    if (this.#state === "new") this.#state = "asked";
    else if (this.#state === "empty") this.#state = "sampling";
    else if (this.#state === "sampling" && --this.#loadsLeft === 0) this.#state = "decided";
    return this.#state === "sampling" ? [] : wordsOf(this.text).filter((w) => !this.#labels.includes(w));
  }

  /**
   * Takes note of the routers' answer, and reports whether the list should be loaded again at once.
   * @param {Entity[]} rows
   * @param {boolean} found Whether any of them matches.
   * @param {Column[]} labelColumns those that routers cannot search
   */
  observe(rows, found, labelColumns) {
    if (this.#state === "asked" && !found) return this.#askAgain("empty");
    if (this.#state !== "sampling") return false;
    if (found) this.#loadsLeft = SAMPLE_LOADS;
    const shown = new Set(rows.flatMap((r) => searchText(labelColumns, r).split(/[\s,:()]+/)));
    this.#labels = wordsOf(this.text).filter((w) => /^\p{L}/u.test(w) && shown.has(w));
    return this.#labels.length > 0 && this.#askAgain("decided");
  }

  /** @param {"empty" | "decided"} state */
  #askAgain(state) {
    this.#state = state;
    this.#askedAt = Infinity;
    return true;
  }
}
