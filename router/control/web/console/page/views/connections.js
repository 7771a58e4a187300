import { h } from "../dom.js";
import { byteRate, missingNote, peerLink, routerColumn } from "../parts.js";
import { fullName, peerKind, userOf } from "../peers.js";
import { oneOf } from "../selection.js";
import { Table } from "../table.js";
import { duration } from "../words.js";

/** @param {import("../types.js").Entity} c */
export const rtt = (c) => (c.rttMicroseconds == null ? "–" : `${(c.rttMicroseconds / 1000).toFixed(1)} ms`);

/** @type {import("../types.js").Column[]} */
export const connectionColumns = [
  { title: "Peer", order: ["user", "container"], value: fullName, show: (c) => peerLink(c.key, c) },
  { title: "Kind", order: ["role"], value: peerKind },
  { title: "Host", order: ["host"], value: (c) => c.host },
  { title: "User", order: ["user"], value: userOf },
  { title: "TLS", value: (c) => (c.isEncrypted ? "yes" : "no") },
  { title: "Links", order: ["linkCount"], value: (c) => c.linkCount, numeric: true },
  { title: "In", order: ["bytesIn"], value: (c) => c.in, show: (c) => byteRate(c.in), numeric: true },
  { title: "Out", order: ["bytesOut"], value: (c) => c.out, show: (c) => [byteRate(c.out), c.blocked && c.role === "normal" && h("small", {}, "reads too slowly")], numeric: true },
  { title: "RTT", order: ["rttMicroseconds"], value: (c) => c.rttMicroseconds, show: (c) => [rtt(c), (c.bottleneck ?? "none") !== "none" && h("small", { title: "Bottleneck" }, c.bottleneck)], numeric: true },
  { title: "Age", order: ["uptimeSeconds"], value: (c) => c.uptimeSeconds, show: (c) => duration(c.uptimeSeconds), numeric: true },
  routerColumn,
  { title: "", value: () => null, show: (c) => c.role === "normal" && h("button", { class: "small", onclick: c.close }, "Close") },
];
const table = new Table(connectionColumns, "Peer");

/**
 * @param {import("../types.js").Entity[]} connections
 * @param {import("../types.js").Page} page
 * @returns {import("../types.js").Entity[]}
 */
export function connectionRows(connections, page) {
  page.traffic.watched = connections;
  const speed = (c, name) => (c[name] == null ? null : page.traffic.history.rate(`connection/${c.key}`, name));
  return connections.map((c) => ({
    ...c, in: speed(c, "bytesIn"), out: speed(c, "bytesOut"), class: c.blocked ? "row-mild" : null,
    close: () => page.close(c),
  }));
}

export default {
  title: "Connections",
  every: 3,
  load(page) {
    const selection = table.selection("connection", ["container", "host", "user"]);
    if (page.argument) selection.search.push(oneOf("user", [page.argument]));
    return page.management.everywhere(page.routers, "connection", [], selection);
  },
  render: ({ entities, missing, omitted }, page) => [
    h("h1", {}, page.argument ? `Connections of ${page.argument}` : "Connections"),
    h("p", { class: "quiet" }, "Clients, brokers and routers. A connection between two routers is listed at both ends."),
    table.search(page, "Search connections"),
    table.render(connectionRows(entities.filter((c) => !page.argument || userOf(c) === page.argument), page), page, omitted),
    missingNote(missing),
  ],
};
