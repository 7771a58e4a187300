// Types that the modules share. Browsers never load this file.

/** @typedef {Record<string, any>} Entity The attributes of a management entity. */
/** @typedef {{id: string, edge?: boolean, unreachable?: boolean, uplinks?: string[]}} Router An edge router that is cut off has its last uplinks. */
/** @typedef {"good" | "quiet" | "mild" | "severe"} Level */
/** @typedef {Node | string | false | null | undefined | unknown[]} Content */

/**
 * @typedef {object} Page
 * @property {import("./management.js").Management} management
 * @property {import("./traffic.js").Traffic} traffic
 * @property {Router[]} routers The page's own router is the first.
 * @property {Entity[]} stopped the routers that have shut down
 * @property {Entity[]} problems one for each cause
 * @property {Entity[]} reports the problems of all routers
 * @property {Triage} meshProblems the cards for all problems
 * @property {Triage} viewProblems the cards for the problems that the current view has chosen
 * @property {boolean} unanswered Some router has not listed its problems.
 * @property {(View<any> & {data?: unknown}) | null} view
 * @property {string} argument What follows the view's name in the URL.
 * @property {Promise<unknown>} polled Resolves when problems and traffic are up to date.
 * @property {number} loadedAt When the last load of the view and the traffic ended, by performance.now.
 * @property {() => void} draw
 * @property {(connection: Entity) => Promise<void>} close
 * @property {(router: Router, identity: string) => Promise<void>} closeByNumber
 */

/**
 * @typedef {object} Triage Problem reports, as the page's router has sorted and grouped them.
 * @property {Entity[]} sorted all reports, worst first
 * @property {Entity[]} roots those that are root causes
 * @property {Entity[]} cards Each is the first report of a cause, with the attributes members, effects, folded and summaries.
 * @property {string} notice Why the cards are incomplete, or "".
 * @property {boolean} failed The reports are neither sorted nor grouped.
 */

/**
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: Entity) => unknown} value What rows are sorted and searched by.
 * @property {(row: Entity) => unknown} [sortKey] What rows are sorted by instead.
 * @property {(row: Entity) => Content} [show] Its text is searched, too.
 * @property {boolean} [numeric]
 * @property {string[]} [order] The attributes by which routers choose the rows of a long list when it is sorted by this column.
 */

/**
 * @template T
 * @typedef {object} View
 * @property {string} title
 * @property {string} [parent] The menu entry of a detail page.
 * @property {boolean} [startsAfresh] A new visit does not take over the search of the last one.
 * @property {(page: Page) => string} [anchor] The ID of the element that a new visit scrolls to.
 * @property {number} [every] Seconds between loads.
 * @property {(page: Page) => import("./selection.js").Selection} [focus] The addresses that it shows of a long list.
 * @property {(page: Page) => Promise<T>} load
 * @property {(data: T, page: Page) => Entity[]} [problems] Chooses the reports of page.viewProblems.
 * @property {(data: T, page: Page) => Content} render
 */

export {};
