// Messages per second between neighbours, in each direction.

import { Deltas, History } from "../history.js";

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {import("./graph.js").Answer} Answer */

/** How many requests another console may have in flight to one router. */
const IN_FLIGHT = 4;

/** @type {(from: string, to: string) => string} */
const hop = (from, to) => `${from}\0${to}`;

/** @typedef {{from: string, to: string, key: string, count: number}} Requests A count of the requests from one router's clients to another router. */

/**
 * Counts the management requests between routers, separately for this page and for all other consoles and commands. Qpid Dispatch
 * counts none, so only this page's requests to it are known.
 * @param {import("../management.js").Management} m
 * @param {import("../types.js").Router[]} routers
 * @returns {Promise<{own: Requests[], others: Requests[]}>}
 */
export async function countRequests(m, routers) {
  const answers = await m.each(routers, async (r) => {
    const known = routers.length > 1 && await m.supports(r, "router");
    return known && known.includes("managementRequests") ? (await m.query(r, "router", ["managementRequests"]))[0].managementRequests : {};
  });
  /** @param {string} to */
  const answered = (to) => m.answered.get(to) ?? 0;
  return {
    own: routers.map(({ id: to }) => ({ from: m.self, to, key: `own ${m.container} ${to}`, count: answered(to) })),
    others: answers.flatMap(({ router: { id: to }, result }) => Object.entries(result ?? {})
      .map(([from, count]) => ({ from, to, key: `others ${m.container} ${hop(from, to)}`, count: count - (from === m.self ? answered(to) : 0) }))),
  };
}

/** Management requests and their replies cross the same links as other messages. They are subtracted, or every line would look busy. */
export class Flows {
  #history = new History();
  #deltas = new Deltas();
  /** @type {Map<string, number>} The counts of requests at the previous poll, by key. */
  #requests = new Map();
  /** @type {Set<string>} The routers whose counts of other clients' requests the previous poll has. */
  #asked = new Set();

  /**
   * @param {Answer[]} answers
   * @param {Entity[]} connections
   * @param {{own: Requests[], others: Requests[]}} before the requests before the links were read
   * @param {{own: Requests[], others: Requests[]}} after
   */
  record(answers, connections, before, after) {
    this.#history.next(performance.now());
    this.#deltas.next(true);
    for (const { router, result } of answers) {
      for (const l of result?.links ?? []) {
        const count = this.#deltas.of(`link ${router.id} ${l.identity}`, l.deliveryCount), { container, role } = l.connection;
        if (l.linkDir === "out") this.#history.add(hop(router.id, container), "messages", count);
        else if (role === "route-container") this.#history.add(hop(container, router.id), "messages", count);
      }
    }
    const path = paths(answers, connections), earlier = new Map(before.others.map((r) => [r.key, r.count]));
    /** @type {(requests: Requests, uncertain: number) => void} */
    const subtract = ({ from, to, key, count }, uncertain) => {
      const increase = Math.max(0, count - (this.#requests.get(key) ?? (this.#asked.has(to) ? 0 : count)));
      for (const step of [...path(from, to), ...path(to, from)]) {
        this.#history.add(step, "messages", -increase);
        this.#history.add(step, "uncertain", uncertain);
      }
    };
    // While the links are read, one request or reply may be in flight. Other clients' requests go on meanwhile, and may have
    // crossed a link before or after it was read.
    for (const requests of after.own) subtract(requests, 1);
    for (const requests of after.others) {
      const active = requests.count !== this.#requests.get(requests.key);
      subtract(requests, active ? Math.abs(requests.count - (earlier.get(requests.key) ?? 0)) + IN_FLIGHT : 0);
    }
    this.#requests = new Map([...after.own, ...after.others].map((r) => [r.key, r.count]));
    this.#asked = new Set(answers.filter((a) => a.result).map((a) => a.router.id));
  }

  /**
   * @param {string} from
   * @param {string} to
   */
  rate(from, to) {
    const { sum, time } = this.#history.increase(hop(from, to), "messages"), levels = this.#history.levels(hop(from, to), "uncertain");
    const recent = levels.filter(({ at }) => levels[levels.length - 1].at - at <= time + 1);
    return sum > Math.max(0, ...recent.map(({ value }) => value ?? 0)) ? (1000 * sum) / time : 0;
  }
}

/**
 * @param {Answer[]} answers
 * @param {Entity[]} connections
 * @returns {(from: string, to: string) => string[]} The hops between two routers, by their routing tables.
 */
function paths(answers, connections) {
  const uplinks = new Map(connections.filter((c) => c.router.edge && c.role === "edge" && c.active).map((c) => [c.router.id, c.container]));
  const nextHops = new Map(answers.flatMap(({ router, result }) => (result?.nodes ?? []).map((n) => [hop(router.id, n.id), n.nextHop])));
  return (from, to) => {
    const hops = [], last = uplinks.get(to) ?? to;
    for (let at = from; at !== to && hops.length < answers.length;) {
      const next = uplinks.get(at) ?? (at === last ? to : nextHops.get(hop(at, last)) || last);
      hops.push(hop(at, next));
      at = next;
    }
    return hops;
  };
}
