// What the user has set on a page: searches, sort orders and the scroll position. Each entry of the browser's history is one
// visit, so these survive Back, Forward and a reload.

/**
 * @typedef {object} Visit
 * @property {string} id The same as in the state of its history entry.
 * @property {string} hash
 * @property {Record<string, any>} settings
 * @property {number} [scroll]
 */

const STORAGE_KEY = "sluice-visits";
const MAX_VISITS = 100;

/** @type {Visit[]} The current visit is the last one. */
let visits = load();
/** @type {Visit} */
let current = { id: "", hash: "", settings: {} };
/** Whether the page has yet to be scrolled to the visit's position. */
let restoring = false;
/** @type {number | undefined} How far the last attempt to restore the position got. */
let reached;

/** @returns {Visit[]} */
function load() {
  try {
    return JSON.parse(sessionStorage.getItem(STORAGE_KEY) ?? "[]");
  } catch {
    return []; // the browser may deny access to its storage
  }
}

function store() {
  noteScroll();
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(visits));
  } catch {
    // Without storage, visits last until the next reload.
  }
}

function noteScroll() {
  if (!restoring) current.scroll = scrollY;
}

/**
 * Switches to the visit of the current history entry, and reports whether that is another visit than before.
 * @param {boolean} inherit A new visit starts with the settings of the last visit to the same URL.
 */
export function enterVisit(inherit) {
  const { hash } = location;
  const known = visits.find((v) => v.id === history.state?.visit && v.hash === hash);
  if (known === current) return false;
  noteScroll();
  const earlier = inherit ? visits.filter((v) => v.hash === hash).at(-1) : undefined;
  current = known ?? { id: Math.random().toString(36).slice(2), hash, settings: { ...earlier?.settings } };
  visits = [...visits.filter((v) => v !== current), current].slice(-MAX_VISITS);
  if (!known) history.replaceState({ visit: current.id }, "");
  restoring = true;
  reached = undefined;
  return true;
}

/**
 * Scrolls to where the user left this visit, or on a new visit to an element or the top. Call it after each drawing: a view
 * may need several loads to grow to its former height.
 * @param {string} [anchor] the element's ID
 */
export function restoreScroll(anchor = "") {
  if (!restoring) return;
  const userHasScrolled = reached !== undefined && reached !== scrollY;
  if (userHasScrolled) {
    restoring = false;
  } else if (current.scroll === undefined) {
    (document.getElementById(anchor) ?? document.body).scrollIntoView();
    restoring = false;
  } else {
    scrollTo(0, current.scroll);
    reached = scrollY;
    restoring = reached < current.scroll - 1;
  }
}

/** @param {string} name */
export const recall = (name) => current.settings[name];

/**
 * @param {string} name
 * @param {unknown} value It must survive a conversion to JSON, and must not be modified afterwards.
 */
export function remember(name, value) {
  current.settings[name] = value;
  restoring = false;
}

history.scrollRestoration = "manual"; // the browser would scroll before the view has loaded
window.addEventListener("pagehide", store);
document.addEventListener("visibilitychange", store); // a phone discards a hidden page without notice
