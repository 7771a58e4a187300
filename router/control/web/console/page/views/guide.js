import { h } from "../dom.js";
import { markdown, pictures } from "../markdown.js";
import { TYPING, searchBox } from "../table.js";
import { recall, remember } from "../visit.js";

const chapters = new Map(); // their texts, by name
const pictureSizes = new Map(); // by the target in the text

const query = () => recall("search") ?? "";
/** The last search, and its answer in Markdown. */
let results = { words: "", text: "" };

/**
 * The router searches, as it does for "sluice guide WORD".
 * @param {string} words
 */
async function search(words) {
  const answer = { words, text: "" };
  try {
    answer.text = words.trim() && await read(`guide?search=${encodeURIComponent(words)}`, "Nothing in the guide matches these words.");
  } catch {
    Object.assign(answer, { words: "", text: "The router does not answer." }); // the next load tries again
  }
  if (words === query()) results = answer;
}

/**
 * @param {string} words
 * @param {import("../types.js").Page} page
 */
async function typed(words, page) {
  remember("search", words);
  page.draw();
  await new Promise((resolve) => { setTimeout(resolve, TYPING); });
  if (words !== query()) return;
  await search(words);
  page.draw();
}

/**
 * @param {string} url
 * @param {string} otherwise the text if the router has no such page
 */
async function read(url, otherwise) {
  const answer = await fetch(url);
  if (answer.status === 404) return otherwise;
  if (!answer.ok) throw new Error(`The guide cannot be loaded: HTTP status ${answer.status}.`);
  return answer.text();
}

/** @param {string} name */
async function loadChapter(name) {
  const text = await read(`guide/${name}`, `# Guide\n\nThere is no chapter ${name}. See [all chapters](README.md).`);
  await Promise.allSettled(pictures(text).map(async (target) => {
    const image = h("img", { src: link(name, target) });
    await image.decode();
    pictureSizes.set(target, { width: image.naturalWidth, height: image.naturalHeight });
  }));
  chapters.set(name, text);
}

/** The page's address is #/guide/CHAPTER/HEADING. */
function wanted(page) {
  const [name, heading = ""] = page.argument.split("/");
  return { name: /^[\w-]+$/.test(name) ? name : "README", heading };
}

/**
 * Where a link of a chapter leads: to another chapter, to a file of the folder deploy, or out of the guide if it is a whole address.
 * A link to the source code leads nowhere, because the router does not have that.
 */
function link(from, target) {
  if (/^https?:\/\//.test(target)) return target;
  const m = /^([\w-]*)(?:\.md)?(?:#(.*))?$/.exec(target);
  if (m) return `#/guide/${m[1] || from}${m[2] ? `/${m[2]}` : ""}`;
  if (target.startsWith("../../")) return null;
  return target.startsWith("../") ? `files/${target.slice(3)}` : `files/guide/${target}`;
}

/** A chapter of more characters than this, about three screens, gets a list of its sections. */
const LONG_CHAPTER = 8000;

/**
 * Renders a chapter. A long one has the list of its sections below its title.
 * @param {string} name
 */
function chapter(name) {
  const text = chapters.get(name), [title, ...rest] = markdown(text, (target) => link(name, target), pictureSizes);
  const sections = text.length > LONG_CHAPTER ? rest.filter((e) => e.tagName === "H2") : [];
  const items = sections.map((e) => h("li", {}, h("a", { href: link(name, `#${e.id}`) }, e.textContent)));
  return [title, items.length > 0 && h("ul", { class: "sections card", "aria-label": "Sections" }, items), rest];
}

export default {
  title: "Guide",
  every: 10,
  startsAfresh: true,

  anchor: (page) => wanted(page).heading,

  async load(page) {
    const { name } = wanted(page);
    await Promise.all([chapters.has(name) || loadChapter(name), results.words === query() || search(query())]);
    return chapters;
  },

  render(_, page) {
    const { name } = wanted(page), found = query().trim() && results.text;
    return h("article", { class: "guide", key: name },
      h("div", { class: "row" }, searchBox("Search the guide", query(), (words) => typed(words, page)), name !== "README" && h("a", { href: "#/guide" }, "All chapters")),
      found ? h("div", { class: "results", key: "results" }, markdown(found, (target) => link(name, target))) : h("div", { key: "chapter" }, chapter(name)));
  },
};
