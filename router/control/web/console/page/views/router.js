// The page of one router: #/router/ID.

import { balanceCard } from "../balance.js";
import { trafficCharts } from "../chart.js";
import { h } from "../dom.js";
import { facts, linkTo, missingNote, pill, stateColumn, tiles, trafficFigures } from "../parts.js";
import { Table } from "../table.js";
import { bytes, duration } from "../words.js";
import { connectionColumns, connectionRows } from "./connections.js";
import { problemList, stoppedList } from "./problems.js";

/** @typedef {import("../types.js").Entity} Entity */

/** @type {import("../types.js").Column[]} */
const endpointColumns = [
  { title: "Name", value: (e) => e.name },
  { ...stateColumn, show: (e) => [pill(e), e.level === "severe" && h("small", { class: e.level }, e.reason)] },
  { title: "Address", value: (e) => `${e.host?.includes(":") ? `[${e.host}]` : e.host || "*"}:${e.port}` },
  { title: "Role", value: (e) => (e.http ? `${e.role}, HTTP` : e.role) },
  { title: "TLS profile", value: (e) => e.sslProfile },
  { title: "Peer", value: (e) => e.remoteContainer },
];
const endpointTable = new Table(endpointColumns, "State");
const connectionTable = new Table(connectionColumns.filter((c) => c.title !== "Router"), "Peer");

/** @param {Entity} c */
function connectorState(c) {
  if (c.connectionStatus === "SUCCESS") return { level: "good", state: "Connected" };
  return { reason: c.connectionMsg, ...(c.connectionStatus === "UNNEEDED" ? { level: "quiet", state: "Unused" } : { level: "severe", state: "Not connected" }) };
}

/** @param {number | undefined} n */
const size = (n) => (n ? bytes(n) : null);

/** @type {import("../types.js").View<{self?: Entity, connections: Entity[], omitted: number, endpoints: Entity[]}>} */
export default {
  title: "Router",
  parent: "mesh",

  async load(page) {
    const routers = page.routers.filter((r) => r.id === page.argument);
    const [{ entities: [self] }, { entities: connections, omitted }, { entities: listeners }, { entities: connectors }] = await Promise.all(
      ["router", "connection", "listener", "connector"].map((type) =>
        page.management.everywhere(routers, type, [], type === "connection" ? connectionTable.selection(type, []) : {})));
    const endpoints = [...listeners.map((l) => ({ ...l, level: "good", state: "Listening" })), ...connectors.map((c) => ({ ...c, ...connectorState(c) }))];
    return { self, connections, omitted, endpoints };
  },

  problems: (_, { problems, reports, argument: id }) => [
    ...problems.filter((p) => (p.kind === "lost-router" && p.subject === id) || (p.kind === "silent-router" && p.router.id === id)),
    ...reports.filter((p) => p.kind !== "lost-router" && p.kind !== "silent-router" && p.router.id === id),
  ],

  render({ self, connections, omitted, endpoints }, page) {
    const id = page.argument, { history } = page.traffic;
    const head = [h("p", { class: "back" }, linkTo("mesh", "", "← Mesh")), h("h1", {}, `Router ${id}`)];
    const problems = problemList(page.viewProblems, page);
    const stopped = page.stopped.filter((r) => r.id === id);
    if (stopped.length) return [head, stoppedList(stopped, page)];
    if (!self) return [head, h("p", { class: "card empty" }, "This router cannot be reached."), problems];
    return [
      head,
      tiles({ Clients: page.traffic.clients(id), ...trafficFigures(history, `router/${id}`), Memory: size(self.residentMemory) }),
      balanceCard(page.traffic, `router/${id}`, h("p", { class: "quiet" }, "A message counts at its sender's router.")),
      trafficCharts(history, `router/${id}`),
      missingNote(page.traffic.incomplete.filter((other) => other === id)),
      problems,
      h("div", { class: "pair" },
        facts("Process", {
          Mode: self.mode, Version: self.version, Host: self.hostName, Uptime: duration(self.uptimeSeconds), "CPU cores": self.processors,
          "Message buffers": size(self.bufferBytes), "Memory limit": size(self.effectiveMemoryLimit ?? self.memoryLimit),
        }),
        facts("Deliveries since start, with management", {
          Accepted: self.acceptedDeliveries, Rejected: self.rejectedDeliveries, Released: self.releasedDeliveries, Modified: self.modifiedDeliveries,
          "Pre-settled": self.presettledDeliveries, "Pre-settled and dropped": self.droppedPresettledDeliveries,
        })),
      h("h2", {}, "Connections"), connectionTable.render(connectionRows(connections, page), page, omitted),
      h("h2", {}, "Listeners and connectors"), endpointTable.render(endpoints, page),
    ];
  },
};
