// The first page: what is wrong, which addresses are busy, where messages went, and who was refused.

import { FAILURES, balanceCard, failureText, sumOf } from "../balance.js";
import { trafficCharts } from "../chart.js";
import { h } from "../dom.js";
import { linkTo, missingNote, stateColumn, tiles, trafficFigures } from "../parts.js";
import { betweenRouters } from "../peers.js";
import { problemCount } from "../problems.js";
import { describeAddress } from "../states.js";
import { Table } from "../table.js";
import { BY_ACTIVITY, lowerBounds } from "../traffic.js";
import { many, number, rate } from "../words.js";
import { addressColumns } from "./addresses.js";
import { problemList, stoppedList } from "./problems.js";
import { refusalColumns } from "./refusals.js";

/** @typedef {import("../types.js").Entity} Entity */

/** Rows of each table. */
const SHOWN = 8;

/** @param {Entity} [counts] */
const failures = (counts) => (counts ? Math.max(sumOf(counts, FAILURES), counts.failedAttempts) : 0);

/** @param {Entity} a */
function discardCause(a) {
  if (!a.counts?.discarded) return undefined;
  return a.receivers && a.rates.discarded ? "no subscriber's selector matches" : "no subscriber or selector wanted them";
}

/** @type {import("../types.js").Column[]} */
const failureColumns = [
  { title: "Address", value: (a) => a.name, show: (a) => linkTo("addresses", a.name) },
  stateColumn,
  { title: "Now", value: (a) => a.failed, show: (a) => rate(a.failed), numeric: true },
  { title: "Total", value: (a) => failures(a.counts), show: (a) => failureText(a.counts, number) },
  { title: "Last failure", value: (a) => a.lastFailure || discardCause(a) },
];
const failureTable = new Table(failureColumns, "State", SHOWN);
const busyTable = new Table(addressColumns.filter((c) => !["Routing", "Unsettled", "Outcomes"].includes(c.title)), "-Waiting time");
const refusalTable = new Table(refusalColumns, "-Count");

/** @param {Entity} a */
const throughput = (a) => Math.max(a.sent ?? 0, a.delivered ?? 0);

/** @param {Entity[]} addresses Those that are behind come first, however little they carry. */
const busiest = (addresses) => addresses.filter((a) => a.waiting || a.unsettled || throughput(a))
  .sort((a, b) => Math.floor(b.wait.seconds) - Math.floor(a.wait.seconds) || throughput(b) - throughput(a)).slice(0, SHOWN);

/** @param {import("../types.js").Page} page */
function verdict({ meshProblems: problems, unanswered, traffic, stopped }) {
  if (problems.cards.length) return many(problemCount(problems), problems.failed ? "problem report" : "problem");
  if (stopped.length) return many(stopped.length, "router has stopped", "routers have stopped");
  return unanswered || traffic.missing.length ? "Not all routers answer" : "No problems found";
}

/** @type {import("../types.js").View<Entity[]>} */
export default {
  title: "Overview",

  focus: () => ({ orderBy: BY_ACTIVITY }),

  async load(page) { // problems and traffic are polled for every view
    const { entities } = await page.management.everywhere(page.routers, "refusal", [], { orderBy: ["-count"], limit: SHOWN });
    return entities.sort((a, b) => b.count - a.count).slice(0, SHOWN);
  },

  render(refusals, page) {
    const { traffic } = page, { value, exact } = traffic.addressCount;
    const connections = traffic.connections.filter((c) => !betweenRouters(c) || c.dir === "out").length + traffic.unlisted();
    const addresses = [...traffic.addresses.values()].map((a) => describeAddress(a, page)), busy = busiest(addresses);
    const failing = addresses.filter((a) => failures(a.counts)).sort((a, b) => failures(b.counts) - failures(a.counts));
    return [
      h("h1", {}, verdict(page)),
      h("p", { class: "quiet" }, `${many(page.routers.filter((r) => !r.unreachable).length, "router")}, ${many(connections, "connection")}`),
      missingNote(traffic.incomplete),
      problemList(page.meshProblems, page),
      stoppedList(page.stopped, page),
      busy.length > 0 && [h("h2", {}, "Busiest addresses"), busyTable.render(busy, page)],
      balanceCard(traffic, "mesh", [
        failing.length > 0 && [h("h3", {}, "Failed and discarded messages"), failureTable.render(failing, page)],
      ]),
      tiles(lowerBounds({ Clients: traffic.clients(), Addresses: exact ? value : `${number(value)}+`, ...trafficFigures(traffic.history, "mesh") }, traffic)),
      trafficCharts(traffic.history, "mesh"),
      refusals.length > 0 && [h("h2", {}, "Most frequent refusals"), refusalTable.render(refusals, page), linkTo("refusals", "", "All refusals")],
    ];
  },
};
