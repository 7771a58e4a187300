import { h } from "../dom.js";
import { linkTo, stateColumn } from "../parts.js";
import { Table } from "../table.js";
import { bytes, clock, number, rate } from "../words.js";

const RIM = 70, MAX_LABEL = 18;

/** The map is as wide as the page, so that its labels keep their size. */
function size() {
  const width = Math.min(1000, document.getElementById("main").clientWidth - 26);
  return { width, height: width < 600 ? 480 : 440 };
}

const label = (id) => (id.length > MAX_LABEL ? `${id.slice(0, MAX_LABEL / 2)}…${id.slice(1 - MAX_LABEL / 2)}` : id);

const table = new Table([
  { title: "Router or broker", value: (n) => n.id, show: (n) => (n.kind === "broker" ? n.id : linkTo("router", n.id)) },
  { title: "Kind", value: (n) => kinds[n.kind] },
  stateColumn,
  { title: "Clients", value: (n) => n.clients, numeric: true },
  { title: "Sent", value: (n) => n.sent, show: (n) => rate(n.sent), numeric: true },
  { title: "Delivered", value: (n) => n.delivered, show: (n) => rate(n.delivered), numeric: true },
  { title: "Connected to", value: (n) => n.neighbours || null },
], "State");

export default {
  title: "Mesh",

  load: (page) => page.management.each(page.routers, async (r) => ({
    connectors: await page.management.query(r, "connector", ["name", "role", "remoteContainer"]),
    nodes: r.edge ? [] : await page.management.query(r, "router.node", ["id", "cost", "nextHop"]),
  })),

  render(answers, page) {
    const graph = buildGraph(answers, page);
    const nodes = [...graph.nodes.values()], edges = [...graph.edges.values()];
    return [
      h("h1", {}, "Mesh"),
      h("p", { class: "quiet" }, "Thicker lines carry more bytes. The numbers are costs: messages take the path with the lowest total cost. Red means lost, or failing."),
      drawMap(graph, page),
      table.render(nodes.map((n) => nodeRow(n, edges, page.traffic)), page),
    ];
  },
};

/** Draws a graph. Nodes and edges may have a class in `mark`, and edges a `label` in place of their cost. */
export function drawMap(graph, page) {
  const nodes = [...graph.nodes.values()], edges = [...graph.edges.values()];
  const most = Math.max(1, ...edges.map((e) => e.speed));
  return h("svg", { viewBox: `0 0 ${size().width} ${size().height}`, role: "img", "aria-label": "Map of the routers. The page says the same in text." },
    edges.map((e) => h("g", { key: `${e.a.id} ${e.b.id}`, class: `edge ${e.failing ? "failing" : ""} ${e.mark ?? ""}` },
      h("line", { x1: e.a.x, y1: e.a.y, x2: e.b.x, y2: e.b.y, "stroke-width": 1.5 + 7 * Math.sqrt(e.speed / most) * (e.speed > 2000) }),
      (e.label || e.cost > 0) && h("text", { x: (e.a.x + e.b.x) / 2, y: (e.a.y + e.b.y) / 2 - 5 }, e.label || number(e.cost)),
      h("title", {}, describe(e)))),
    nodes.map((n) => h("g", { key: n.id, class: `node ${n.kind} ${n.wrong ? "failing" : ""} ${n.mark ?? ""}`, transform: `translate(${n.x} ${n.y})`,
      onclick: n.kind !== "broker" && (() => { location.hash = `#/router/${encodeURIComponent(n.id)}`; }) },
      n.kind === "broker" ? h("rect", { x: -11, y: -11, width: 22, height: 22, rx: 4 }) : h("circle", { r: n.kind === "edge" ? 9 : 16 }),
      h("text", { y: n.kind === "edge" ? 24 : 32 }, label(n.id), n.id === page.management.self && " (here)"),
      (n.wrong || n.warning) && h("text", { y: n.kind === "edge" ? 39 : 47, class: "why" }, n.wrong || n.warning))));
}

/**
 * @param {import("../types.js").Entity[]} answers
 * @param {import("../types.js").Page} page
 */
export function buildGraph(answers, { reports, traffic }) {
  const graph = new Graph();
  for (const p of reports) {
    if (p.kind === "lost-router") graph.node(p.subject, p.text.startsWith("edge ") ? "edge" : "interior", `lost since ${clock(p.since)}`);
  }
  for (const { router, result } of answers) graph.node(router.id, router.edge ? "edge" : "interior", result ? "" : "does not answer");
  for (const c of traffic.connections) {
    if (c.role === "normal" || !c.container) continue;
    const speed = traffic.history.rate(`connection/${c.key}`, "bytesIn") + traffic.history.rate(`connection/${c.key}`, "bytesOut");
    if (c.role === "route-container") graph.node(c.container, "broker");
    if (!graph.nodes.has(c.container) || !graph.nodes.has(c.router.id)) continue;
    // Both ends of a connection between routers tell of it.
    graph.edge(c.router.id, c.container).speed += c.role === "route-container" ? speed : speed / 2;
  }
  for (const { router, result } of answers) {
    for (const n of result?.nodes ?? []) if (!n.nextHop && n.cost != null && graph.nodes.has(n.id)) graph.edge(router.id, n.id).cost = n.cost;
    for (const p of reports) {
      const connector = p.kind === "failing-connector" && p.router.id === router.id && result?.connectors.find((c) => c.name === p.affected);
      if (!connector) continue;
      const broker = connector.role !== "inter-router" && connector.role !== "edge", host = p.peers?.[0] ?? p.subject;
      const peer = connector.remoteContainer ?? (broker ? host : null);
      if (peer == null) { // the router behind it may be on the map already, by name
        graph.nodes.get(router.id).warning = `cannot reach ${host}`;
        continue;
      }
      if (!graph.nodes.has(peer)) graph.node(peer, broker ? "broker" : "interior", "cannot be reached");
      graph.edge(router.id, peer).failing = p.subject;
    }
  }
  graph.place();
  return graph;
}

/**
 * @param {import("../types.js").Entity} n
 * @param {import("../types.js").Entity[]} edges
 * @param {import("../traffic.js").Traffic} traffic
 */
function nodeRow(n, edges, traffic) {
  const neighbours = edges.filter((e) => !e.failing && (e.a === n || e.b === n)).map((e) => (e.a === n ? e.b : e.a).id + (e.cost ? ` (cost ${e.cost})` : "")).join(", ");
  const row = { ...n, key: n.id, neighbours, state: n.wrong || n.warning || "connected", level: n.wrong ? "severe" : n.warning ? "mild" : "good" };
  if (n.wrong || n.kind === "broker") return row;
  return { ...row, clients: traffic.clients(n.id), sent: traffic.history.rate(`router/${n.id}`, "fromClients"), delivered: traffic.history.rate(`router/${n.id}`, "toClients") };
}

const kinds = { interior: "router", edge: "edge router", broker: "broker" };

function describe(e) {
  if (e.failing) return `connector ${e.failing} cannot connect`;
  return `${e.a.id} – ${e.b.id}: ${bytes(e.speed)}/s${e.cost ? `, cost ${e.cost}` : ""}`;
}

class Graph {
  constructor() { this.nodes = new Map(); this.edges = new Map(); }

  node(id, kind, wrong = "") {
    const n = this.nodes.get(id) ?? { id, kind, wrong };
    n.wrong ||= wrong;
    this.nodes.set(id, n);
  }

  edge(a, b) {
    const key = [a, b].sort().join("\0");
    if (!this.edges.has(key)) this.edges.set(key, { a: this.nodes.get(a), b: this.nodes.get(b), speed: 0, cost: 0 });
    return this.edges.get(key);
  }

  /** Puts interior routers on an ellipse, and what hangs on each of them outside, beside it. */
  place() {
    const inner = [...this.nodes.values()].filter((n) => n.kind === "interior").sort((a, b) => a.id.localeCompare(b.id));
    const hanging = new Map();
    for (const n of this.nodes.values()) {
      if (n.kind === "interior") continue;
      const e = [...this.edges.values()].find((x) => (x.a === n && x.b.kind === "interior") || (x.b === n && x.a.kind === "interior"));
      const at = e ? (e.a === n ? e.b : e.a) : inner[0];
      hanging.set(at, [...(hanging.get(at) ?? []), n]);
    }
    const { width, height } = size();
    const put = (n, angle, part) => {
      n.x = Math.round(width / 2 + (width / 2 - RIM) * part * Math.cos(angle));
      n.y = Math.round(height / 2 - 10 + (height / 2 - RIM / 1.4) * part * Math.sin(angle));
    };
    const part = inner.length === 1 ? 0 : hanging.size ? 0.6 : 0.85;
    inner.forEach((n, i) => {
      const angle = (2 * Math.PI * i) / inner.length - Math.PI / 2, wide = (2 * Math.PI) / inner.length;
      put(n, angle, part);
      const rim = hanging.get(n) ?? [];
      rim.forEach((x, j) => put(x, angle + Math.min(wide, 2) * ((j + 0.5) / rim.length - 0.5), 1));
    });
    const lonely = hanging.get(undefined) ?? [];
    lonely.forEach((n, i) => put(n, (2 * Math.PI * i) / lonely.length, lonely.length > 1 ? 0.8 : 0));
  }
}
