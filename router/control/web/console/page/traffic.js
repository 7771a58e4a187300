// Polls all routers for clients and messages, whichever view is shown, and keeps their history.

import { Deltas, History, MAX_INTERVAL } from "./history.js";
import { ADDRESS, LINK, deriveTraffic } from "./legacy.js";
import { peerKind } from "./peers.js";
import { many } from "./words.js";

/** @typedef {import("./types.js").Entity} Entity */
/** @typedef {import("./types.js").Page} Page */
/** @typedef {import("./types.js").Router} Router */

const COUNTERS = ["fromClients", "toClients", "fromBrokers", "toBrokers"];
const BACKLOG = ["waiting", "unsettled"];
const SUMMED = [...COUNTERS, ...BACKLOG, "senders", "receivers", "brokerSenders", "brokerReceivers", "stuckReceivers"];
const FLAGS = ["distribution", "dynamic", "linkRouted", "full"];
const CONNECTION = ["identity", "container", "role", "dir", "bytesIn", "bytesOut"];
/** An address is stuck when its backlog has not moved for this long. */
const STUCK_AFTER = 10_000;

/**
 * @param {string} name
 * @returns {Entity}
 */
export const unusedAddress = (name) => ({ key: name, name, ...Object.fromEntries(SUMMED.map((n) => [n, 0])) });

export class Traffic {
  /** Its subjects are "mesh", "router/ID", "address/NAME" and "connection/ROUTER/IDENTITY". */
  history = new History();
  /** @type {Map<string, Entity>} Sums over the mesh, by name. */
  addresses = new Map();
  /** @type {Entity[]} */
  connections = [];
  /** @type {string[]} Routers whose figures are missing or truncated. */
  incomplete = [];
  /** @type {Map<string, Deltas>} */
  #deltas = new Map();
  #due = 0;

  /**
   * Polls, unless that would keep the routers busy for more than a fifth of the time.
   * @param {Page} page
   */
  async poll(page) {
    const at = performance.now();
    if (at < this.#due) return;
    const answers = await page.management.each(page.routers, (/** @type {Router} */ r) => this.#read(page, r));
    this.#due = at + Math.min(Math.max(900, 5 * (performance.now() - at)), MAX_INTERVAL / 4);
    const before = this.addresses;
    this.history.next(at);
    this.addresses = new Map();
    this.#deltas = new Map();
    this.connections = answers.flatMap(({ result }) => result?.connections ?? []);
    this.incomplete = answers.filter(({ result }) => !result || result.cut).map(({ router }) => router.id);
    for (const { router, result } of answers) {
      if (!result) continue;
      this.#deltas.set(router.id, result.deltas);
      for (const row of result.rows) this.#add(router, row);
    }
    for (const c of this.connections) {
      for (const name of ["bytesIn", "bytesOut"]) {
        this.history.add(`connection/${c.key}`, name, this.#deltas.get(c.router.id)?.of(`${name} ${c.identity}`, c[name]));
      }
    }
    for (const a of this.addresses.values()) {
      if (a.waiting && !a.toClients && !a.toBrokers) a.stalledSince = before.get(a.name)?.stalledSince ?? at;
      a.stalled = at - a.stalledSince >= STUCK_AFTER;
    }
  }

  /**
   * @param {Page} page
   * @param {Router} router
   */
  async #read({ management: m }, router) {
    const deltas = this.#deltas.get(router.id) ?? new Deltas();
    const native = await m.supports(router, "traffic");
    /** @type {(Entity[] & {cut?: boolean})[]} */
    const lists = await Promise.all([m.query(router, "connection", CONNECTION), ...(native
      ? [m.query(router, "traffic", ["address", ...SUMMED, ...FLAGS])]
      : [m.query(router, "router.address", ADDRESS), m.query(router, "router.link", LINK)])]);
    const [connections, addresses, links] = lists;
    for (const c of connections) Object.assign(c, { router, key: `${router.id}/${c.identity}` });
    deltas.next();
    if (native) for (const a of addresses) for (const name of COUNTERS) a[name] = deltas.of(`${name} ${a.address}`, a[name]);
    const rows = native ? addresses : deriveTraffic(router, { connections, addresses, links }, deltas);
    return { deltas, connections, rows, cut: lists.some((l) => l.cut) };
  }

  /**
   * @param {Router} router
   * @param {Entity} row
   */
  #add(router, row) {
    const sum = this.addresses.get(row.address) ?? unusedAddress(row.address);
    this.addresses.set(row.address, sum);
    for (const name of SUMMED) sum[name] += row[name] ?? 0;
    for (const name of FLAGS) sum[name] ||= row[name];
    for (const subject of ["mesh", `router/${router.id}`, `address/${row.address}`]) {
      for (const name of [...COUNTERS, ...BACKLOG]) this.history.add(subject, name, row[name]);
    }
  }

  /**
   * Counts client connections, at one router or at all.
   * @param {string} [id]
   */
  clients(id) {
    return this.connections.filter((c) => peerKind(c) === "client" && (id == null || c.router.id === id)).length;
  }
}

/**
 * Adds rates and a state to an address.
 * @param {Entity} a
 * @param {Page} page
 * @returns {Entity}
 */
export function describeAddress(a, { traffic: { history }, problems }) {
  const [sent, delivered] = COUNTERS.slice(0, 2).map((name) => history.rate(`address/${a.name}`, name));
  const [level, state, reason] = addressState(a, Boolean(sent || delivered), problems.filter((p) => p.subject === a.name).map((p) => p.kind));
  return { ...a, sent, delivered, level, state, reason, class: `row-${level}` };
}

/**
 * @param {Entity} a
 * @param {boolean} flowing
 * @param {string[]} problems the kinds that routers report for the address
 * @returns {[import("./types.js").Level, string, string]}
 */
function addressState(a, flowing, problems) {
  const stuck = a.stuckReceivers || Number(problems.includes("stuck-receiver"));
  if (stuck) return ["severe", "Stuck", `${many(stuck, "receiver is", "receivers are")} not taking or settling messages`];
  if (a.stalled) return ["severe", "Stuck", "Messages are waiting, and none is being delivered"];
  if (a.full || problems.includes("full-address")) return ["mild", "Full", "The receivers are too slow, so senders get no credit"];
  if (!flowing && (problems.includes("no-receivers") || (a.senders && !a.receivers && !a.brokerReceivers && a.distribution !== "topic"))) {
    return ["mild", "No receiver", "Senders wait, because nobody receives"];
  }
  if (flowing) return ["good", "Flowing", "Messages are flowing"];
  if (a.waiting) return ["mild", "Waiting", "Messages are waiting for a receiver's credit"];
  if (a.senders) return ["quiet", "Idle", "Senders are attached, but not sending"];
  return ["quiet", "Idle", a.receivers ? "Receivers wait for messages" : "Nobody sends or receives"];
}
