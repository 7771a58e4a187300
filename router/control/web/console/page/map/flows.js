// Messages per second between neighbours, in each direction.

import { Deltas, History } from "../history.js";

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {import("../types.js").Page} Page */
/** @typedef {import("./graph.js").Answer} Answer */

/** @type {(from: string, to: string) => string} */
const hop = (from, to) => `${from}\0${to}`;

/** The page's requests and their replies cross the same links. They are subtracted, or every line would look busy. */
export class Flows {
  #history = new History();
  #deltas = new Deltas();

  /**
   * @param {Answer[]} answers
   * @param {Page} page
   */
  record(answers, { management: m, traffic }) {
    this.#history.next(performance.now());
    this.#deltas.next(true);
    for (const { router, result } of answers) {
      for (const l of result?.links ?? []) {
        const count = this.#deltas.of(`link ${router.id} ${l.identity}`, l.deliveryCount), { container, role } = l.connection;
        if (l.linkDir === "out") this.#history.add(hop(router.id, container), "messages", count);
        else if (role === "route-container") this.#history.add(hop(container, router.id), "messages", count);
      }
    }
    const path = paths(answers, traffic.connections);
    for (const { router: { id } } of answers) {
      const count = this.#deltas.of(`requests ${m.container} ${id}`, m.answered.get(id));
      for (const step of [...path(m.self, id), ...path(id, m.self)]) {
        this.#history.add(step, "messages", -count);
        this.#history.add(step, "routers", 1);
      }
    }
  }

  /**
   * @param {string} from
   * @param {string} to
   */
  rate(from, to) {
    const { sum, time } = this.#history.increase(hop(from, to), "messages");
    // While the links are read, one request or reply may be in flight for each router that is asked over this hop.
    const inFlight = this.#history.levels(hop(from, to), "routers").at(-1)?.value ?? 0;
    return sum > inFlight ? (1000 * sum) / time : 0;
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
