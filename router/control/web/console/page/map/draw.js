// The map as SVG.

import { h, visible } from "../dom.js";
import { bytes, rate } from "../words.js";
import { SEGMENTS, layOut, placeLabels } from "./layout.js";

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {import("./layout.js").Point} Point */
/** @typedef {import("./layout.js").Rect} Rect */

/** @type {Record<string, string>} */
export const KINDS = { interior: "router", edge: "edge router", broker: "broker" };
/** @type {Record<string, number>} */
const CORNERS = { interior: 8, edge: 18, broker: 1 };
/** As in style.css. */
const NAME_FONT = "600 13px system-ui, sans-serif", SMALL_FONT = "11px system-ui, sans-serif";
/** A map with more lines has no labels, whose placement takes quadratic time. */
const MAX_LABELLED = 150;

const ruler = /** @type {CanvasRenderingContext2D} */ (document.createElement("canvas").getContext("2d"));

/**
 * @param {string} text
 * @param {string} font
 */
function measure(text, font) {
  ruler.font = font;
  return ruler.measureText(visible(text)).width;
}

/**
 * Shortens a text in the middle, since names often differ only at the end.
 * @param {string} text
 * @param {string} font
 * @param {number} width
 */
function fit(text, font, width) {
  const letters = [...text];
  for (let kept = Math.min(16, letters.length >> 1); kept > 0 && measure(text, font) > width; kept--) {
    text = [...letters.slice(0, kept), "…", ...letters.slice(-kept)].join("");
  }
  return text;
}

/**
 * Draws a graph as wide as the page, so that its text keeps its size. Nodes and edges may have a class in `mark`, and
 * edges a `label` in place of their rate.
 * @param {import("./graph.js").Graph} graph
 */
export function drawMap(graph) {
  const nodes = [...graph.nodes.values()], edges = [...graph.edges.values()];
  const main = /** @type {HTMLElement} */ (document.getElementById("main"));
  const map = layOut(nodes, edges, main.clientWidth - 2 * parseFloat(getComputedStyle(main).paddingLeft) - 2);
  const labels = edges.map((e) => (edges.length > MAX_LABELLED ? "" : e.label ?? edgeLabel(e)));
  const places = placeLabels(map, labels.map((text) => measure(text, SMALL_FONT)));
  const busiest = Math.max(1, ...edges.map((e) => e.forward + e.backward));
  return h("svg", { class: "map", viewBox: `0 0 ${map.width} ${map.height}`, role: "img", "aria-label": "Map of the routers. The page says the same in text." },
    edges.map((e, i) => drawEdge(e, map.lines[i], busiest)),
    places.map((r, i) => r && h("text", { x: r.x + r.width / 2, y: r.y + 12 }, labels[i])),
    nodes.map((n, i) => drawNode(n, map.boxes[i])));
}

/** @param {Entity} e */
function edgeLabel(e) {
  if (e.failing) return "";
  if (e.forward || e.backward) return rate(e.forward + e.backward);
  return e.cost > 1 ? `cost ${e.cost}` : "";
}

/**
 * @param {Entity} e
 * @param {Point[]} line
 * @param {number} busiest
 */
function drawEdge(e, line, busiest) {
  const total = e.forward + e.backward, middle = SEGMENTS / 2;
  const angle = (180 / Math.PI) * Math.atan2(line[middle + 1].y - line[middle - 1].y, line[middle + 1].x - line[middle - 1].x);
  const arrow = (/** @type {number} */ turn) => h("path", {
    class: "arrow", d: "M-8 -7L9 0L-8 7L-4 0z",
    transform: `translate(${line[middle].x} ${line[middle].y}) rotate(${angle + turn}) translate(${e.forward && e.backward ? 10 : 0})`,
  });
  const classes = ["line", total && "busy", e.standby && "standby", e.blocked && "blocked", e.failing && "failing", e.mark];
  return h("g", { key: JSON.stringify([e.a.id, e.b.id]), class: classes.filter(Boolean).join(" ") },
    h("path", { d: `M${line.map((p) => `${p.x.toFixed(1)} ${p.y.toFixed(1)}`).join("L")}`, "stroke-width": 1.5 + 2.5 * Math.sqrt(total / busiest) }),
    e.forward > 0 && arrow(0), e.backward > 0 && arrow(180),
    h("title", {}, describe(e)));
}

/** @param {Entity} e */
function describe({ a, b, failing, label, forward, backward, bytesPerSecond, cost }) {
  if (failing) return failing;
  if (label != null) return `${a.id} – ${b.id} ${label}`;
  return `${a.id} → ${b.id}: ${rate(forward)}\n${b.id} → ${a.id}: ${rate(backward)}\n${bytes(bytesPerSecond)}/s${cost ? `, cost ${cost}` : ""}`;
}

/**
 * @param {Entity} n
 * @param {Rect} box
 */
function drawNode(n, { x, y, width, height }) {
  const note = n.state ?? KINDS[n.kind] + (n.here ? " (here)" : "");
  return h("g", {
    key: n.id, class: `node ${n.kind} ${n.level} ${n.mark ?? ""}`, transform: `translate(${x} ${y})`,
    onclick: n.href && (() => { location.hash = n.href; }),
  },
  h("rect", { width, height, rx: CORNERS[n.kind] }),
  h("text", { x: width / 2, y: 19, class: "name" }, fit(n.id, NAME_FONT, width - 14)),
  h("text", { x: width / 2, y: 34 }, fit(note, SMALL_FONT, width - 10)),
  h("title", {}, `${n.id}: ${n.reason ?? note}`));
}
