import { h } from "../dom.js";
import { KINDS, drawMap } from "../map/draw.js";
import { Graph, loadMesh } from "../map/graph.js";
import { missingNote, pill, stateColumn } from "../parts.js";
import { Table } from "../table.js";
import { rate } from "../words.js";

const LEGEND = { busy: "messages, in the arrow's direction", idle: "idle", standby: "standby uplink", failing: "blocked or failing" };

const table = new Table([
  { title: "Router or broker", value: (n) => n.id, show: (n) => (n.href ? h("a", { href: n.href }, n.id) : n.id) },
  { ...stateColumn, show: (n) => [pill(n), n.reason && h("small", { class: n.level }, n.reason)] },
  { title: "Kind", value: (n) => KINDS[n.kind] },
  { title: "Clients", value: (n) => n.clients, numeric: true },
  { title: "Sent", value: (n) => n.sent, show: (n) => rate(n.sent), numeric: true },
  { title: "Delivered", value: (n) => n.delivered, show: (n) => rate(n.delivered), numeric: true },
  { title: "Connected to", value: (n) => n.neighbours || null },
], "State");

export default {
  title: "Mesh",

  load: loadMesh,

  render(answers, page) {
    const graph = new Graph(answers, page);
    const nodes = [...graph.nodes.values()], edges = [...graph.edges.values()];
    return [
      h("h1", {}, "Mesh"),
      h("p", { class: "legend quiet" }, Object.entries(LEGEND).map(([name, text]) => h("span", { class: name }, text))),
      missingNote(page.traffic.missing),
      drawMap(graph),
      table.render(nodes.map((n) => nodeRow(n, edges, page.traffic)), page),
    ];
  },
};

/**
 * @param {import("../types.js").Entity} n
 * @param {import("../types.js").Entity[]} edges
 * @param {import("../traffic.js").Traffic} traffic
 */
function nodeRow(n, edges, traffic) {
  const neighbours = edges.filter((e) => !e.failing && (e.a === n || e.b === n)).map((e) => neighbour(e, n)).sort().join(", ");
  const row = { ...n, key: n.id, neighbours, state: n.state ?? "connected" };
  if ((n.level === "severe" && !n.here) || n.stopped || n.kind === "broker") return row;
  return { ...row, clients: traffic.clients(n.id), sent: traffic.history.rate(`router/${n.id}`, "fromClients"), delivered: traffic.history.rate(`router/${n.id}`, "toClients") };
}

/**
 * Describes the other end of an edge.
 * @param {import("../map/graph.js").Edge} e
 * @param {import("../types.js").Entity} from
 */
function neighbour(e, from) {
  const [{ id }, sent] = e.a === from ? [e.b, e.forward] : [e.a, e.backward];
  const notes = [e.cost && `cost ${e.cost}`, e.standby && "standby", sent && `gets ${rate(sent)}`].filter(Boolean);
  return notes.length ? `${id} (${notes.join(", ")})` : id;
}
