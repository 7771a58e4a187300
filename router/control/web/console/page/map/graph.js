// The routers and brokers of the mesh, their connections and their states.

import { viewURL } from "../parts.js";
import { withholdsCredit } from "../peers.js";
import { MAX_ROWS, oneOf } from "../selection.js";
import { clock } from "../words.js";
import { Flows, countRequests } from "./flows.js";

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {import("../types.js").Page} Page */
/** @typedef {{router: import("../types.js").Router, result?: {connectors: Entity[], nodes: Entity[], links?: Entity[]}}} Answer */
/** @typedef {Entity & {id: string, kind: string}} Node */
/** @typedef {Entity & {a: Node, b: Node, forward: number, backward: number}} Edge Forward is the message rate from a to b. */

const LINK = ["identity", "connectionId", "linkType", "linkDir", "trafficAddress", "deliveryCount", "zeroCreditSeconds"];

const flows = new Flows();

/** @param {Page} page */
export async function loadMesh(page) {
  const m = page.management;
  /** @type {Answer[]} */
  const answers = await m.each(page.routers, async (r) => ({
    connectors: await m.query(r, "connector", ["name", "role", "remoteContainer", "host", "port"]),
    nodes: r.edge ? [] : await m.query(r, "router.node", ["id", "cost", "nextHop"]),
  }));
  await page.polled; // Flows needs a moment without other requests of this page
  const routers = answers.map((a) => a.router);
  const before = await countRequests(m, routers);
  const links = await m.each(routers, (r) => neighbourLinks(page, r));
  const after = await countRequests(m, routers);
  answers.forEach(({ result }, i) => {
    if (result) result.links = links[i].result;
  });
  flows.record(answers, page.traffic.connections, before, after);
  return answers;
}

/**
 * Returns the links that carry messages between a router and its brokers and neighbours.
 * @param {Page} page
 * @param {import("../types.js").Router} router
 */
async function neighbourLinks({ management, traffic }, router) {
  const connections = new Map(traffic.connections.filter((c) => c.router.id === router.id && c.role !== "normal").map((c) => [`${c.identity}`, c]));
  if (!connections.size) return [];
  const links = await management.query(router, "router.link", LINK,
    { where: [oneOf("connectionId", connections.keys())], orderBy: ["-deliveryCount"], limit: MAX_ROWS });
  for (const l of links) l.connection = connections.get(`${l.connectionId}`);
  return links.filter((l) => l.connection && l.linkType !== "router-control");
}

export class Graph {
  /** @type {Map<string, Node>} */ nodes = new Map();
  /** @type {Map<string, Edge>} */ edges = new Map();

  /**
   * @param {Answer[]} answers
   * @param {Page} page
   */
  constructor(answers, { reports, traffic, stopped, routers }) {
    for (const p of reports) {
      if (p.kind === "lost-router") flag(this.#node(p.subject, p.text.startsWith("edge ") ? "edge" : "interior"), "severe", `lost since ${clock(p.since)}`);
    }
    for (const r of stopped) {
      Object.assign(this.#node(r.id, r.edge ? "edge" : "interior"), { stopped: true, level: "mild", state: `stopped ${clock(r.since)}` });
    }
    for (const { router, result } of answers) {
      const node = this.#node(router.id, router.edge ? "edge" : "interior");
      node.here = router.id === routers[0].id;
      if (router.uplinks) flag(node, "severe", "cut off", "its interior routers are gone");
      if (!result && !node.stopped) flag(node, "severe", router.unreachable ? "unreachable" : "does not answer");
    }
    for (const { router } of answers) for (const uplink of router.uplinks ?? []) this.#failingEdge(router.id, uplink, "the uplink is down");
    for (const c of traffic.connections) if (c.role !== "normal" && c.container) this.#addConnection(c, traffic.history);
    const uplinked = new Set(traffic.connections.filter((c) => c.role === "edge" && c.container).map((c) => c.router.id));
    for (const { router, result } of answers) {
      if (!result) continue;
      const own = reports.filter((p) => p.router.id === router.id);
      for (const n of result.nodes) if (!n.nextHop && n.cost != null) this.#edge(router.id, n.id, { cost: n.cost });
      // Any other edge router has answered through an uplink.
      const cutOff = router.edge && router.id === routers[0].id && !traffic.missing.includes(router.id) && !uplinked.has(router.id);
      if (cutOff) this.#addFailingUplinks(router.id, result.connectors);
      this.#addFailingConnectors(router.id, result.connectors, own);
      this.#addBlockedBrokers(router.id, result.links ?? [], own);
    }
  }

  /**
   * @param {Entity} c
   * @param {import("../history.js").History} history
   */
  #addConnection(c, history) {
    const broker = c.role === "route-container";
    if (broker) this.#node(c.container, "broker").href ??= viewURL("connection", c.key);
    const edge = this.#edge(c.router.id, c.container, c.router.edge && !broker ? { standby: c.active === false } : {});
    if (!edge) return;
    // Both ends report a connection between routers.
    for (const name of broker ? ["bytesIn", "bytesOut"] : ["bytesOut"]) edge.bytesPerSecond += history.rate(`connection/${c.key}`, name) ?? 0;
  }

  /**
   * @param {string} id
   * @param {Entity[]} connectors
   * @param {Entity[]} problems
   */
  #addFailingConnectors(id, connectors, problems) {
    for (const p of problems) {
      const connector = p.kind === "failing-connector" && connectors.find((c) => c.name === p.affected);
      if (!connector) continue;
      const broker = connector.role !== "inter-router" && connector.role !== "edge", host = p.peers?.[0] ?? p.subject;
      const peer = connector.remoteContainer ?? (broker ? host : null);
      if (peer == null) { // the router behind it may be on the map already, by name
        flag(this.#node(id), "mild", "connector fails", `cannot reach ${host}`);
        continue;
      }
      if (!this.nodes.has(peer)) flag(this.#node(peer, broker ? "broker" : "interior"), "severe", "unreachable");
      this.#failingEdge(id, peer, `connector ${p.subject} cannot connect`);
    }
  }

  /**
   * Marks an edge router that has no uplink. It reports no failing connector if its interior router has shut down cleanly.
   * @param {string} id
   * @param {Entity[]} connectors
   */
  #addFailingUplinks(id, connectors) {
    flag(this.#node(id), "severe", "no uplink", "it reaches only its own clients");
    for (const c of connectors.filter(({ role }) => role === "edge")) {
      const peer = this.#node(c.remoteContainer ?? `${c.host}:${c.port}`);
      if (!c.remoteContainer) peer.href = null;
      if (!peer.stopped) flag(peer, "severe", "unreachable");
      this.#failingEdge(id, peer.id, "the uplink is down");
    }
  }

  /**
   * @param {string} from
   * @param {string} to
   * @param {string} failing the reason
   */
  #failingEdge(from, to, failing) {
    this.#edge(from, to, { failing, forward: 0, backward: 0 });
  }

  /**
   * @param {string} id
   * @param {Entity[]} links
   * @param {Entity[]} problems
   */
  #addBlockedBrokers(id, links, problems) {
    const stuck = new Map(problems.filter((p) => p.kind === "stuck-receiver").map((p) => [p.peers?.[0], p.text]));
    for (const l of links) {
      const { role, container } = l.connection;
      if (role !== "route-container" || l.linkDir !== "out") continue;
      const reason = stuck.get(container) ?? (withholdsCredit(l) && `gives no credit for ${l.trafficAddress ?? "a link"}`);
      if (!reason) continue;
      flag(this.#node(container, "broker"), "severe", "blocked", reason);
      this.#edge(id, container, { blocked: true });
    }
  }

  /** @param {string} id */
  #node(id, kind = "interior") {
    const node = this.nodes.get(id) ?? { id, kind, level: "good", href: kind === "broker" ? null : viewURL("router", id) };
    this.nodes.set(id, node);
    return node;
  }

  /**
   * Adds or updates the edge between two nodes, if both are known.
   * @param {string} from
   * @param {string} to
   * @param {Entity} attributes
   */
  #edge(from, to, attributes) {
    const ends = [from, to].sort(), key = ends.join("\0"), [a, b] = ends.map((id) => this.nodes.get(id));
    if (!a || !b || a === b) return undefined;
    const edge = this.edges.get(key) ?? { a, b, bytesPerSecond: 0, forward: flows.rate(a.id, b.id), backward: flows.rate(b.id, a.id) };
    this.edges.set(key, edge);
    return Object.assign(edge, attributes);
  }
}

/**
 * Sets the state of a node, unless it has a severe one.
 * @param {Node} node
 * @param {import("../types.js").Level} level
 * @param {string} state
 * @param {string} [reason]
 */
function flag(node, level, state, reason) {
  if (node.level !== "severe") Object.assign(node, { level, state, reason });
}
