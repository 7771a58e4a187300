// Elements, and how a page is changed to what it should be: what is the same stays, with its focus and its text.

const SVG = new Set(["svg", "g", "line", "circle", "rect", "path", "text", "title"]);
const EVENTS = ["onclick", "oninput", "onchange", "onkeydown", "onsubmit"];

const READ = new Set(["title", "aria-label", "placeholder"]); // attributes that people read

/** Escapes the characters that would reorder or hide the text around them. All text of the page passes through here. */
export const visible = (text) => `${text}`.replace(/(?![\n\t])[\p{Bidi_Control}\p{Cc}\p{Zl}\p{Zp}]/gu, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, "0")}`);

/** A word of this length may break at any character, so that it cannot stretch a table or a dialog. */
const LONG_WORD = /(\S{31,})/;
/** A name of more characters is shortened. Its last characters stay visible, because names often differ only there. */
const MAX_NAME = 64, NAME_TAIL = 10;
/** The elements that show their text in full, or cannot contain other elements. */
const VERBATIM = new Set([...SVG, "code", "pre", "dd", "option", "textarea"]);

/**
 * Shows a name of any length. The style sheet hides the middle of a very long one, which can still be copied, and which the
 * user can unfold with a tap or the Tab key.
 * @param {string} name
 * @param {boolean} unfolds False inside a link or a button, which takes the tap itself.
 * @returns {Element | string}
 */
export function fitted(name, unfolds = true) {
  const text = visible(name), letters = [...text];
  if (letters.length <= MAX_NAME && !LONG_WORD.test(text)) return name;
  if (letters.length <= MAX_NAME) return withText(h("span", { class: "long" }), text);
  return withText(h("span", { class: "long", title: name, tabindex: unfolds && "0" },
    withText(h("span", {}), letters.slice(0, -NAME_TAIL).join(""))), letters.slice(-NAME_TAIL).join(""));
}

/**
 * Shortens a very long name within a sentence that must be plain text.
 * @param {string} name
 */
export function shortened(name) {
  const letters = [...name];
  return letters.length <= MAX_NAME ? name : [...letters.slice(0, MAX_NAME - NAME_TAIL - 1), "…", ...letters.slice(-NAME_TAIL)].join("");
}

function withText(element, text) {
  element.append(text);
  return element;
}

/** Turns a text into a child of an element. Any long word may be a name that a client has chosen. */
function textNode(content, tag) {
  const text = visible(content);
  if (tag === "h1") return fitted(text); // the name of the page's subject, which may have spaces
  if (VERBATIM.has(tag) || !LONG_WORD.test(text)) return text;
  const span = h("span", {});
  span.append(...text.split(LONG_WORD).filter(Boolean).map((part) => (LONG_WORD.test(part) ? fitted(part, !["a", "button", "summary"].includes(tag)) : part)));
  return span;
}

const flatten = (children) => children.flat(Infinity).filter((c) => c != null && c !== false);
const nodes = (children, tag) => flatten(children).map((c) => (c instanceof Node ? c : textNode(c, tag)));

/** Returns the text that children would show, without the tooltips of charts. */
export const textOf = (...children) => flatten(children).map((c) => {
  if (!(c instanceof Node)) return visible(c);
  if (c instanceof Text) return c.data;
  if (c instanceof SVGElement) return "";
  return (c.localName === "small" ? " " : "") + textOf(...c.childNodes);
}).join("");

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
  e.append(...nodes(children, tag));
  return e;
}

/** Lets the page answer whoever uses it, in the middle of long work. */
export const breath = () => new Promise((resolve) => { setTimeout(resolve); });

/** Changes the children of an element to those given. */
export function show(parent, ...children) {
  const wanted = document.createDocumentFragment();
  wanted.append(...nodes(children, parent.localName));
  const focused = pathToFocus(parent);
  change(parent, wanted);
  if (focused.length) keepFocus(parent, focused);
}

/** Returns the element that has the focus, and then its ancestors below parent. */
function pathToFocus(parent) {
  const path = [];
  if (!parent.contains(document.activeElement)) return path;
  for (let e = document.activeElement; e !== parent; e = e.parentElement) path.push(e);
  return path;
}

/**
 * The browser gives the focus to the body when its element is moved or removed. This returns it to that element, or else to the
 * first link or button of the nearest ancestor that is left, or else to parent.
 */
function keepFocus(parent, [focused, ...ancestors]) {
  if (document.activeElement === focused) return;
  const near = ancestors.filter((e) => e.isConnected).flatMap((e) => [...e.querySelectorAll("a[href], button")]);
  for (const e of [focused, ...near, parent]) {
    e.focus({ preventScroll: true });
    if (document.activeElement === e) return;
  }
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
    if (!wanted.hasAttribute(name) && !(name === "open" && ["DIALOG", "DETAILS"].includes(old.tagName))) old.removeAttribute(name);
  }
  for (const { name, value } of wanted.attributes) {
    if (old.getAttribute(name) === value) continue;
    old.setAttribute(name, value);
    // Once the user has changed a field, it no longer follows these attributes.
    if (name === "value" && old.value !== value) old.value = value;
    if (name === "selected") old.selected = true;
  }
  for (const name of EVENTS) old[name] = wanted[name];
  change(old, wanted);
}
