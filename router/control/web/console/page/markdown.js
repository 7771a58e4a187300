// Markdown as the guide has it: headings, paragraphs, lists, tables, code, pictures, links, bold and italic text. It makes
// elements and never HTML, so that no text can do anything. Comments are left out.

import { h } from "./dom.js";

/** The name by which links reach a heading. */
const anchor = (title) => title.toLowerCase().replace(/[^\p{L}\p{N} _-]/gu, "").replaceAll(" ", "-");

const ITEM = /^( *)(- |\d+\. )/;
const isText = (line) => line !== undefined && line !== "" && !ITEM.test(line) && !/^(```|\||#|<!--|!\[)/.test(line);

/** Returns the targets of a text's pictures. */
export const pictures = (text) => [...text.matchAll(/^!\[.*\]\((.*)\)$/gm)].map((m) => m[1]);

/**
 * Returns the elements of a text. The function to returns the address of a link, or null if it leads nowhere from here. Sizes has
 * the width and height of pictures by their targets, so that the text does not move while they load.
 */
export function markdown(text, to, sizes = new Map()) {
  const lines = text.split("\n"), out = [];
  let i = 0;
  while (i < lines.length) {
    const line = lines[i++];
    const heading = /^(#+) (.*)/.exec(line), picture = /^!\[(.*)\]\((.*)\)$/.exec(line);
    if (heading) {
      out.push(h(`h${Math.min(heading[1].length, 4)}`, { id: anchor(heading[2]) }, inline(heading[2], to)));
    } else if (picture) {
      out.push(figure(picture[1], picture[2], to, sizes));
    } else if (line.startsWith("```")) {
      const code = [];
      while (i < lines.length && lines[i] !== "```") code.push(lines[i++]);
      i++;
      out.push(h("pre", { tabindex: "0", class: line === "```text" && code.some((l) => /──[>┐]/.test(l)) && "diagram" }, h("code", {}, code.join("\n"))));
    } else if (line.startsWith("|")) {
      const rows = [line];
      while (lines[i]?.startsWith("|")) rows.push(lines[i++]);
      out.push(table(rows, to));
    } else if (ITEM.test(line)) {
      const items = [line];
      while (ITEM.test(lines[i] ?? "") || isText(lines[i])) {
        if (ITEM.test(lines[i])) items.push(lines[i++]);
        else items[items.length - 1] += ` ${lines[i++].trim()}`;
      }
      out.push(list(items, to));
    } else if (isText(line)) {
      const words = [line];
      while (isText(lines[i])) words.push(lines[i++]);
      out.push(h("p", {}, inline(words.join(" "), to)));
    }
  }
  return out;
}

/** A picture links to itself, because a phone shows it too small to read. */
function figure(caption, target, to, sizes) {
  const src = to(target);
  return h("figure", {}, src && anchorTo(src, h("img", { src, alt: caption, ...sizes.get(target) })), h("figcaption", {}, inline(caption, to)));
}

/** A link that leaves the console opens a new tab, because the console would lose its login. */
const anchorTo = (href, content) => h("a", { href, target: !href.startsWith("#") && "_blank" }, content);

/** Makes a list. Items that stand further to the right are lists inside of the item before them. */
function list(items, to) {
  const depth = ITEM.exec(items[0])[1].length;
  const made = h(/^ *\d/.test(items[0]) ? "ol" : "ul", {});
  for (let i = 0; i < items.length;) {
    const inner = [];
    const item = h("li", {}, inline(items[i++].replace(ITEM, ""), to));
    while (i < items.length && ITEM.exec(items[i])[1].length > depth) inner.push(items[i++]);
    if (inner.length) item.append(list(inner, to));
    made.append(item);
  }
  return made;
}

function table(rows, to) {
  const cells = (row) => row.trim().replace(/^\||\|$/g, "").split(/(?<!\\)\|/).map((c) => c.trim().replaceAll("\\|", "|"));
  const titles = cells(rows[0]);
  return h("div", { class: "scroll", tabindex: "0" }, h("table", {},
    h("thead", {}, h("tr", {}, titles.map((c) => h("th", { scope: "col" }, inline(c, to))))),
    h("tbody", {}, rows.slice(2).map((row) => h("tr", {}, cells(row).map((c, i) =>
      h("td", { "data-title": titles[i]?.replace(/`|\[|\]\(.*?\)/g, "") }, h("span", {}, inline(c, to)))))))));
}

function inline(text, to) {
  const out = [];
  let rest = text;
  for (;;) {
    const m = /`([^`]+)`|\*\*(.+?)\*\*|\[([^\]]*)\]\(([^)]*)\)|\*([^* ][^*]*)\*/.exec(rest);
    if (!m) return [...out, rest];
    out.push(rest.slice(0, m.index));
    rest = rest.slice(m.index + m[0].length);
    if (m[1] !== undefined) out.push(h("code", {}, m[1]));
    else if (m[2] !== undefined) out.push(h("strong", {}, inline(m[2], to)));
    else if (m[5] !== undefined) out.push(h("em", {}, m[5]));
    else {
      const href = to(m[4]);
      out.push(href ? anchorTo(href, inline(m[3], to)) : h("span", {}, inline(m[3], to)));
    }
  }
}
