// Elements, and how a page is changed to what it should be: what is the same stays, with its focus and its text.

const SVG = new Set(["svg", "g", "line", "circle", "rect", "path", "text", "title"]);
const EVENTS = ["onclick", "oninput", "onchange", "onkeydown", "onsubmit"];

const READ = new Set(["title", "aria-label", "placeholder"]); // attributes that people read

/** Escapes the characters that would reorder or hide the text around them. All text of the page passes through here. */
export const visible = (text) => `${text}`.replace(/(?![\n\t])[\p{Bidi_Control}\p{Cc}\p{Zl}\p{Zp}]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

const nodes = (children) => children.flat(Infinity).filter((c) => c != null && c !== false).map((c) => (c instanceof Node ? c : visible(c)));

/** Makes an element. A child that is null or false is left out. The attribute key tells siblings apart. */
export function h(tag, attributes, ...children) {
  const e = SVG.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes ?? {})) {
    if (value == null || value === false) continue;
    if (name.startsWith("on")) e[name] = value;
    else if (name === "key") e.key = value;
    else if (READ.has(name)) e.setAttribute(name, visible(value));
    else e.setAttribute(name, value === true ? "" : value);
  }
  e.append(...nodes(children));
  return e;
}

/** Lets the page answer whoever uses it, in the middle of long work. */
export const breath = () => new Promise((resolve) => { setTimeout(resolve); });

/** Changes the children of an element to those given. */
export function show(parent, ...children) {
  const wanted = document.createDocumentFragment();
  wanted.append(...nodes(children));
  change(parent, wanted);
}

function change(old, wanted) {
  const keyed = new Map();
  for (const c of old.childNodes) if (c.key != null) keyed.set(c.key, c);
  let at = old.firstChild;
  for (const w of [...wanted.childNodes]) {
    const same = w.key != null ? keyed.get(w.key) : at;
    if (same && same.nodeName === w.nodeName && same.key === w.key) {
      if (same === at) at = at.nextSibling;
      else old.insertBefore(same, at);
      become(same, w);
    } else {
      old.insertBefore(w, at);
    }
  }
  while (at) {
    const next = at.nextSibling;
    at.remove();
    at = next;
  }
}

function become(old, wanted) {
  if (old.nodeType === Node.TEXT_NODE) {
    if (old.data !== wanted.data) old.data = wanted.data;
    return;
  }
  for (const { name } of [...old.attributes]) {
    if (!wanted.hasAttribute(name) && !(name === "open" && old.tagName === "DIALOG")) old.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) if (old.getAttribute(name) !== value) old.setAttribute(name, value);
  for (const name of EVENTS) old[name] = wanted[name];
  change(old, wanted);
}
