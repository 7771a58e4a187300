import { h } from "../dom.js";
import { loadLinks } from "../links.js";
import { linkTo, missingNote, peerLink, routerColumn } from "../parts.js";
import { fullName } from "../peers.js";
import { Table } from "../table.js";
import { Rates, rate } from "../words.js";

const rates = new Rates();
/** @type {import("../types.js").Column[]} */
export const linkColumns = [
  { title: "Client", order: ["connectionContainer"], value: (l) => fullName(l.client), show: (l) => peerLink(l.connection, l.client) },
  { title: "Direction", order: ["linkDir"], value: (l) => (l.sends ? "sends to" : "receives from") },
  { title: "Address", order: ["trafficAddress"], value: (l) => l.address, show: (l) => (l.address == null ? h("span", { class: "quiet" }, l.owningAddr ? "internal" : "any address") : linkTo("addresses", l.address)) },
  { title: "State", value: (l) => l.words, show: (l) => [h("span", { class: ["", "mild", "severe"][l.bad] }, l.words), l.failures && h("small", {}, l.failures)] },
  { title: "Reason", value: (l) => l.waitReason },
  { title: "Messages", order: ["deliveryCount"], value: (l) => l.rate, show: (l) => rate(l.rate), numeric: true },
  { title: "Unsettled", order: ["unsettledCount"], value: (l) => l.unsettledCount, numeric: true },
  routerColumn,
  { title: "Seconds waiting", order: ["waitsSeconds", "deliveryCount"], value: (l) => (l.bad ? Math.max(l.waitsSeconds ?? 0, l.oldestUnsettledSeconds ?? 0, 1) : null), numeric: true },
];
const table = new Table(linkColumns, "-Seconds waiting");

export default {
  title: "Links",
  every: 3,
  load: (page) => loadLinks(page, rates, { selection: table.selection("router.link", ["connectionContainer", "trafficAddress"], ["-waitsSeconds"]) }),
  render: (links, page) => [
    h("h1", {}, "Links"),
    h("p", { class: "quiet" }, "A client has one link for each address that it sends to or receives from."),
    missingNote(page.traffic.missing),
    table.search(page, "Search links"),
    table.render(links, page, links.omitted),
  ],
};
