import { h } from "../dom.js";
import { markdown } from "../markdown.js";
import { TYPING, searchBox } from "../table.js";

const chapters = new Map(); // their texts, by name
let shown = ""; // what the reader was taken to last
let query = "";
/** @type {string | null} The answer to the last search, in Markdown. */
let results = null;

/**
 * The router searches, as it does for "sluice guide WORD".
 * @param {string} words
 * @param {import("../types.js").Page} page
 */
async function search(words, page) {
  query = words;
  await new Promise((resolve) => { setTimeout(resolve, TYPING); });
  if (words !== query) return;
  const text = words.trim() ? await read(`guide?search=${encodeURIComponent(words)}`, "Nothing in the guide matches these words.").catch(() => "The router does not answer.") : null;
  if (words !== query) return;
  results = text;
  page.draw();
}

/**
 * @param {string} url
 * @param {string} otherwise
 */
async function read(url, otherwise) {
  const answer = await fetch(url);
  return answer.ok ? answer.text() : otherwise;
}

function leave() {
  shown = query = "";
  results = null;
}

/** The page's address is #/guide/CHAPTER/HEADING. */
function wanted(page) {
  const [name, heading = ""] = page.argument.split("/");
  return { name: /^[\w-]+$/.test(name) ? name : "README", heading };
}

/** Where a link of a chapter leads: to another chapter, or out of the guide if it is a whole address. */
function link(from, target) {
  if (/^https?:\/\//.test(target)) return target;
  const m = /^([\w-]*)(?:\.md)?(?:#(.*))?$/.exec(target);
  return m && `#/guide/${m[1] || from}${m[2] ? `/${m[2]}` : ""}`;
}

/** A chapter of more characters than this, about three screens, gets a list of its sections. */
const LONG_CHAPTER = 8000;

/**
 * Renders a chapter. A long one has the list of its sections below its title.
 * @param {string} name
 */
function chapter(name) {
  const text = chapters.get(name), [title, ...rest] = markdown(text, (target) => link(name, target));
  const sections = text.length > LONG_CHAPTER ? rest.filter((e) => e.tagName === "H2") : [];
  const items = sections.map((e) => h("li", {}, h("a", { href: link(name, `#${e.id}`) }, e.textContent)));
  return [title, items.length > 0 && h("ul", { class: "sections card", "aria-label": "Sections" }, items), rest];
}

export default {
  title: "Guide",
  every: 10,

  async load(page) {
    const { name } = wanted(page);
    if (!chapters.has(name)) chapters.set(name, await read(`guide/${name}`, `# Guide\n\nThere is no chapter ${name}. See [all chapters](README.md).`));
    return chapters;
  },

  render(_, page) {
    const { name, heading } = wanted(page);
    if (!chapters.has(name)) return h("p", { class: "quiet" }, "…");
    if (shown !== page.argument) {
      shown = page.argument;
      setTimeout(() => (document.getElementById(heading) ?? document.body).scrollIntoView());
    }
    /** @param {MouseEvent} e A link to the section that is open already causes no navigation. */
    const onclick = (e) => {
      if (!(e.target instanceof Element) || e.target.closest("a")?.hash !== location.hash) return;
      leave();
      page.draw();
    };
    return h("article", { class: "guide", key: name, onclick },
      h("div", { class: "row" }, searchBox("Search the guide", query, (words) => search(words, page)), name !== "README" && h("a", { href: "#/guide" }, "All chapters")),
      h("div", { class: results && "results", key: results ? "results" : "chapter" }, results ? markdown(results, (target) => link(name, target)) : chapter(name)));
  },

  leave,
};
