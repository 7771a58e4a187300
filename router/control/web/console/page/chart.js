// Line charts of the last minutes.

import { h } from "./dom.js";
import { MAX_INTERVAL, RETENTION } from "./history.js";
import { number, rate } from "./words.js";

/** @typedef {import("./history.js").Point} Point */

const WIDTH = 600, HEIGHT = 120, MINUTE = 60_000;

/**
 * A round number above max whose half is round too.
 * @param {number} max
 */
function ceiling(max) {
  const unit = 10 ** Math.floor(Math.log10(Math.max(max, 1)));
  return unit * ([2, 4, 6, 8, 10].find((n) => n * unit > 1.05 * max) ?? 12);
}

/**
 * @param {string} title
 * @param {(value: number) => string} format
 * @param {Record<string, Point[]>} series by label, all with the same times
 */
export function chart(title, format, series) {
  const lines = Object.entries(series), times = lines[0][1].map((p) => p.at), end = times.at(-1) ?? 0;
  const span = Math.min(RETENTION, Math.max(1000, end - (times[0] ?? 0)));
  const top = ceiling(Math.max(0, ...lines.flatMap(([, points]) => points.map((p) => p.value ?? 0))));
  const x = (/** @type {number} */ at) => Math.round(WIDTH * (1 - (end - at) / span));
  const path = (/** @type {Point[]} */ points) => points.map(({ at, value }, i) => {
    value ??= i === 0 ? points[1]?.value ?? null : null; // the first rate holds from the first poll
    const joined = (i === 1 || points[i - 1]?.value != null) && at - points[i - 1].at <= MAX_INTERVAL;
    return value == null ? "" : `${joined ? "L" : "M"}${x(at)} ${(HEIGHT * (1 - value / top)).toFixed(1)}h0`;
  }).join("");
  const reading = (/** @type {number} */ i) => lines.map(([label, points]) => `${label} ${points[i]?.value == null ? "–" : format(points[i].value)}`).join(", ");
  return h("figure", { class: "chart" },
    h("figcaption", {}, h("strong", {}, title), lines.map(([label], i) => h("span", { class: `series-${i}` }, label))),
    h("div", { class: "y-axis" }, [top, top / 2, 0].map((n) => h("span", {}, format(n)))),
    h("svg", { viewBox: `0 0 ${WIDTH} ${HEIGHT}`, preserveAspectRatio: "none", role: "img", "aria-label": `${title}: ${reading(times.length - 1)}` },
      h("path", { class: "grid", d: [0, HEIGHT / 2, HEIGHT].map((y) => `M0 ${y}H${WIDTH}`).join("") }),
      lines.map(([, points], i) => h("path", { class: `series-${i}`, d: path(points) })),
      times.slice(1).map((at, i) => h("rect", { x: x(times[i]), width: x(at) - x(times[i]), height: HEIGHT },
        h("title", {}, `${Math.round((end - at) / 1000)} s ago: ${reading(i + 1)}`)))),
    h("div", { class: "x-axis" }, h("span", {}, times.length < 2 ? "Collecting…" : span < 2 * MINUTE ? `${Math.round(span / 1000)} s ago` : `${Math.round(span / MINUTE)} min ago`), h("span", {}, "now")));
}

/**
 * The rate and the backlog of the mesh, a router or an address.
 * @param {import("./history.js").History} history
 * @param {string} subject
 * @param {boolean} delivered Whether deliveries are counted for the subject.
 */
export function trafficCharts(history, subject, delivered = true) {
  return h("div", { class: "pair" },
    chart("Message rate", rate, { Sent: history.rates(subject, "fromClients"), ...delivered && { Delivered: history.rates(subject, "toClients") } }),
    chart("Backlog", number, { Waiting: history.levels(subject, "waiting"), Unsettled: history.levels(subject, "unsettled") }));
}
