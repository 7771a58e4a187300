// What routers filter, sort and limit, so that the page fetches only the part of a long list that it shows.

/** A list with more rows than this at one router is long, and only so many of them are fetched. */
export const MAX_ROWS = 1000;
/** Milliseconds to pause for each row that a router has listed. This keeps the page at a few percent of a core. */
const PAUSE_PER_ROW = 0.2;
/** It must stay below MAX_INTERVAL, or the charts would be empty. */
const MAX_PAUSE = 30_000;
/** Routers accept eight conditions. */
const MAX_WORDS = 6;

/** @typedef {{attributes: string[], in?: string[], contains?: string[], topic?: string}} Condition */

/**
 * Qpid Dispatch ignores a selection, so callers must filter the rows again.
 * @typedef {object} Selection
 * @property {Condition[]} [where]
 * @property {Condition[]} [search] Applies only to long lists. The page searches short ones itself, in all columns.
 * @property {string[]} [orderBy]
 * @property {number} [limit]
 * @property {boolean} [totals]
 */

/**
 * @typedef {object} Summary
 * @property {number} [listed] Rows before the selection; undefined if the router has ignored it.
 * @property {number} [omitted] Matching rows beyond the limit.
 * @property {Record<string, number>} [totals]
 * @property {boolean} [cut] The list was too long to read to its end.
 */

/** @typedef {import("./types.js").Entity[] & Summary} Rows */

/**
 * @param {string} attribute
 * @param {Iterable<string>} values
 * @returns {Condition}
 */
export const oneOf = (attribute, values) => ({ attributes: [attribute], in: [...values] });

/**
 * @param {string[]} attributes
 * @param {string[]} words
 * @returns {Condition[]}
 */
export const containing = (attributes, words) => words.slice(0, MAX_WORDS).map((word) => ({ attributes, contains: [word] }));

/** The lengths of the routers' lists, and the work that the page has caused by asking for them. */
export class ListSizes {
  /** @type {Map<string, Map<string, number>>} By type and router. */
  #sizes = new Map();
  /** @type {Map<string, number>} Rows by router. */
  #work = new Map();

  /**
   * @param {string} router
   * @param {string} type
   * @param {number} [listed]
   */
  note(router, type, listed = 0) {
    const sizes = this.#sizes.get(type) ?? new Map();
    if (listed > MAX_ROWS) sizes.set(router, listed);
    else sizes.delete(router);
    this.#sizes.set(type, sizes);
    this.#work.set(router, (this.#work.get(router) ?? 0) + listed);
  }

  /**
   * Reports whether the list of a type is long at any router.
   * @param {string} type
   */
  long(type) {
    return Boolean(this.#sizes.get(type)?.size);
  }

  /** Returns how many milliseconds the busiest router should rest for the work since the last call. */
  takePause() {
    const rows = Math.max(0, ...this.#work.values());
    this.#work.clear();
    return Math.min(rows * PAUSE_PER_ROW, MAX_PAUSE);
  }
}
