// The routers of the mesh, including those that cannot be asked: they have stopped, are out of reach, or do not answer.

import { oneOf } from "./selection.js";

/** @typedef {import("./types.js").Entity} Entity */
/** @typedef {import("./types.js").Router} Router */

/** For how many milliseconds a router must keep failing to count as silent. A restart fails only the requests of that moment. */
const SILENT_AFTER = 5000;
/** For how many milliseconds an edge router is remembered after it has lost its uplinks. Their routers may be about to stop. */
const UPLINK_MEMORY = 60_000;

export class Roster {
  /** @type {Entity[]} The entities "stoppedRouter", one for each router that is not listed. */
  stopped = [];
  /** The page's router is an edge router without an uplink, so it knows no other router. */
  cutOff = false;
  /** @type {import("./management.js").Management} */
  #management;
  /** @type {string | undefined} */
  #mode;
  /** @type {Router[]} */
  #listed = [];
  /** @type {{stopped: Entity[], unreachable: string[]}} What the interior routers have said last. */
  #absent = { stopped: [], unreachable: [] };
  /** @type {Map<string, number>} By ID, when the first of a router's consecutive failures happened. */
  #failing = new Map();
  /** @type {Map<string, {uplinks: string[], seen: number}>} By ID, the interior routers at which each edge router was last seen. */
  #edges = new Map();

  /** @param {import("./management.js").Management} management */
  constructor(management) {
    this.#management = management;
  }

  /**
   * Returns the page's router, the other interior routers, their edge routers, and then the routers that are out of reach.
   * These stay in the list, so that each view names them as missing.
   * @returns {Promise<Router[]>}
   */
  async list() {
    const { routers, complete } = await this.#discover();
    if (!this.#listed.length) await this.#readAbsent(routers);
    const { stopped, unreachable } = this.#absent, ids = new Set(routers.map((r) => r.id));
    const absent = new Set([...unreachable, ...stopped.map((r) => r.id)].filter((id) => !ids.has(id)));
    for (const id of absent) { // it starts afresh when it returns
      this.#failing.delete(id);
      this.#management.silent.delete(id);
    }
    // A router that does not answer cannot name its neighbours.
    if (!complete) routers.push(...this.#listed.filter((r) => !ids.has(r.id) && !absent.has(r.id) && !r.unreachable));
    for (const id of unreachable) {
      if (absent.has(id)) routers.push({ id, edge: this.#listed.find((r) => r.id === id)?.edge, unreachable: true });
    }
    routers.push(...this.#stranded(routers, absent));
    this.stopped = stopped.filter((r) => absent.has(r.id) && !unreachable.includes(r.id));
    this.#listed = routers;
    return routers;
  }

  /**
   * Returns the edge routers whose interior routers are all absent. No router that answers knows them.
   * @param {Router[]} listed
   * @param {Set<string>} absent
   * @returns {Router[]}
   */
  #stranded(listed, absent) {
    const ids = new Set(listed.map((r) => r.id)), stranded = [];
    for (const [id, { uplinks, seen }] of this.#edges) {
      if (ids.has(id)) continue;
      if (!absent.has(id) && uplinks.every((uplink) => absent.has(uplink))) stranded.push({ id, edge: true, unreachable: true, uplinks });
      else if (absent.has(id) || performance.now() - seen > UPLINK_MEMORY) this.#edges.delete(id);
    }
    return stranded;
  }

  /** Reports whether a router has stopped, is out of reach, or has returned since the last call. The list is outdated then. */
  async changed() {
    const before = JSON.stringify(this.#absent);
    await this.#readAbsent(this.#listed);
    return JSON.stringify(this.#absent) !== before;
  }

  /**
   * Takes the answers to one request, and returns the routers that have failed for some time. If the page's own router is one
   * of them, nothing is known of the others.
   * @param {{router: Router, error?: Error}[]} answers
   */
  silent(answers) {
    const now = performance.now();
    const failed = answers.filter(({ router, error }) => error && this.#listed.some((r) => r.id === router.id && !r.unreachable)).map((a) => a.router);
    this.#failing = new Map(failed.map(({ id }) => [id, this.#failing.get(id) ?? now]));
    const own = failed.filter((r) => r.id === this.#management.self);
    return (own.length ? own : failed).filter(({ id }) => now - (this.#failing.get(id) ?? now) >= SILENT_AFTER);
  }

  /** Returns the routers that can be reached. The result is not complete if one of the routers that know them has failed. */
  async #discover() {
    const m = this.#management;
    /** @type {Router} */
    const here = { id: m.self };
    this.#mode ??= (await m.query(here, "router", ["mode"]))[0].mode;
    here.edge = this.#mode === "edge";
    let complete = true;
    /** @type {(routers: Router[], type: string, names: string[], selection?: import("./selection.js").Selection) => Promise<Entity[]>} */
    const ask = async (routers, type, names, selection) => {
      const answers = await m.each(routers, (r) => m.query(r, type, names, selection));
      if (answers.some((a) => a.error)) complete = false;
      return answers.flatMap(({ router, result }) => result?.map((row) => ({ ...row, router })) ?? []);
    };
    /** @param {Router[]} routers */
    const edgeConnections = async (routers) => (await ask(routers, "connection", ["container", "role"], { where: [oneOf("role", ["edge"])] }))
      .filter((c) => c.role === "edge" && c.container);
    /** @type {(ids: string[], edge: boolean) => Router[]} */
    const others = (ids, edge) => [...new Set(ids)].filter((id) => id !== here.id).map((id) => ({ id, edge }));

    const nearest = this.#mode === "interior" ? [here] : others(here.edge ? (await edgeConnections([here])).map((c) => c.container) : [], false);
    this.cutOff = here.edge && complete && !nearest.length;
    const interior = [here, ...others((await ask(nearest, "router.node", ["id"])).map((n) => n.id), false)];
    /** @type {Map<string, string[]>} */
    const edges = new Map();
    for (const c of await edgeConnections(interior.filter((r) => !r.edge))) edges.set(c.container, [...edges.get(c.container) ?? [], c.router.id]);
    for (const [id, uplinks] of edges) this.#edges.set(id, { uplinks: [...new Set(uplinks)], seen: performance.now() });
    return { routers: [...interior, ...others([...edges.keys()], true)], complete };
  }

  /**
   * The routers decide who is absent, as they do for "sluice stat".
   * @param {Router[]} routers
   */
  async #readAbsent(routers) {
    if (this.#mode === "standalone") return;
    const m = this.#management;
    const answers = await m.each(routers.filter((r) => !r.edge), async (r) => {
      const known = await m.supports(r, "router");
      return Promise.all([m.query(r, "stoppedRouter", ["identity", "id", "edge", "since"]), known?.includes("unreachableRouters") ? m.query(r, "router", ["unreachableRouters"]) : []]);
    });
    const results = answers.flatMap(({ result }) => (result ? [result] : []));
    if (!results.length) return;
    const latest = new Map(results.flatMap(([stopped]) => stopped).sort((a, b) => a.since - b.since).map((r) => [r.id, r]));
    this.#absent = {
      stopped: [...latest.values()],
      unreachable: [...new Set(results.flatMap(([, self]) => self[0]?.unreachableRouters ?? []))].sort(),
    };
  }
}
