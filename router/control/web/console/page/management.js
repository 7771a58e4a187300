// Requests to the management of routers.

import { Connection, encodeMessage } from "./amqp.js";
import { Roster } from "./roster.js";
import { ListSizes, oneOf } from "./selection.js";

const TYPE = "org.apache.qpid.dispatch.";
const TIMEOUT = 5000; // milliseconds
const PROBE_WAIT = 1000; // milliseconds
const PAGE = 500; // rows of one answer: what is read at once keeps the page waiting
const MAX_READ = 20000; // rows of one list
const MAX_REQUEST = 256 << 10; // bytes that a router's management accepts
const SCHEMA_TTL = 300_000; // a router may be upgraded while the page is open

/** The URL of the page's AMQP connection. */
export function routerURL() {
  const url = new URL("amqp", location.href);
  url.protocol = url.protocol.replace("http", "ws");
  return url;
}

export class Management {
  sizes = new ListSizes();
  /** @type {Set<string>} The IDs of the routers whose last request timed out. */
  silent = new Set();
  roster = new Roster(this);
  /** The ID of the router that the page is connected to. */
  self = "";
  /** @type {string | undefined} Undefined for an anonymous login. */
  user;
  /** @type {Map<string, number>} How many requests each router has answered. */
  answered = new Map();
  container = `sluice-console-${Math.random().toString(36).slice(2, 8)}`;
  /** @type {Map<string, Promise<unknown>>} By router, while a probe has no answer. */
  #probes = new Map();

  /** Logs in. */
  static async open(login) {
    const m = new Management();
    m.connection = await Connection.open(routerURL(), { ...login, container: m.container });
    m.waiting = new Map();
    m.senders = new Map();
    m.schemas = new Map();
    m.next = 0;
    m.self = m.connection.peer;
    try {
      m.replies = await m.connection.receive(null, 100, (reply) => {
        m.waiting.get(reply.properties.correlationId)?.(reply);
      });
      m.user = m.connection.byCertificate ? await m.#certificateUser() : login.user;
    } catch (err) {
      m.connection.close();
      throw err;
    }
    return m;
  }

  /** Only the router knows which user name it takes from a certificate. */
  async #certificateUser() {
    const rows = await this.query({ id: this.self }, "connection", ["user"], { where: [oneOf("container", [this.container])] });
    return rows[0]?.user;
  }

  /** @param {import("./types.js").Router} router */
  #addressOf(router) {
    return router.id !== this.self ? `amqp:/${router.edge ? "_edge" : "_topo/0"}/${router.id}/$management` : "$management";
  }

  /** @param {string} address */
  async #sender(address) {
    if (!this.senders.has(address)) {
      const sender = this.connection.sender(address);
      sender.catch(() => this.senders.delete(address));
      this.senders.set(address, sender);
    }
    const sender = await this.senders.get(address);
    sender.onclose = () => this.senders.delete(address);
    return sender;
  }

  /**
   * Returns the size in bytes of the largest request that this user may send to a router.
   * @param {import("./types.js").Router} router
   * @returns {Promise<number>}
   */
  async maxRequestSize(router) {
    return Math.min(MAX_REQUEST, (await this.#sender(this.#addressOf(router))).maxMessageSize);
  }

  /** Asks a router and returns the body of its answer. */
  async request(router, application, body = {}) {
    const address = this.#addressOf(router), sender = await this.#sender(address);
    const messageId = `${++this.next}`;
    const reply = await new Promise((resolve, reject) => {
      const late = setTimeout(() => { this.waiting.delete(messageId); this.silent.add(router.id); reject(new Error(`router ${router.id} does not answer`)); }, TIMEOUT);
      const done = (settle) => (x) => { clearTimeout(late); this.waiting.delete(messageId); settle(x); };
      this.waiting.set(messageId, done(resolve));
      sender.send(encodeMessage({
        properties: { messageId, to: address, replyTo: this.replies.address, correlationId: messageId }, application, body,
      })).then(({ outcome, reason }) => {
        if (outcome !== "accepted") done(reject)(new Error(reason || `router ${router.id} cannot be reached`));
      }, done(reject));
    });
    this.silent.delete(router.id);
    this.answered.set(router.id, (this.answered.get(router.id) ?? 0) + 1);
    const { statusCode, statusDescription } = reply.application;
    if (statusCode >= 300) throw Object.assign(new Error(statusDescription), { status: statusCode });
    return reply.body;
  }

  /**
   * Returns the attributes that a router has for an entity type; undefined if it lacks the type.
   * @param {import("./types.js").Router} router
   * @param {string} type
   * @returns {Promise<string[] | undefined>}
   */
  supports(router, type) {
    const key = `${type} ${router.id}`;
    if (!(performance.now() < this.schemas.get(key)?.until)) {
      // GET-ATTRIBUTES would not do: it omits some types and attributes that QUERY serves.
      const names = this.request(router, { operation: "QUERY", type: "org.amqp.management", entityType: TYPE + type, offset: 0, count: 1 }, { attributeNames: [], limit: 1 })
        .then((answer) => {
          this.sizes.note(router.id, type, answer.listed);
          return answer.attributeNames;
        }, (err) => {
          if (err.status === 400 || err.status === 404) return undefined;
          this.schemas.delete(key);
          throw err;
        });
      this.schemas.set(key, { names, until: performance.now() + SCHEMA_TTL });
    }
    return this.schemas.get(key).names;
  }

  /**
   * Returns the entities of several routers, each with its router and a unique key (the attribute
   * "key" becomes addressKey), and the ids of the routers whose entities are missing.
   * @param {import("./types.js").Router[]} routers
   * @param {string} type
   * @param {string[]} names
   * @param {import("./selection.js").Selection} selection
   * @returns {Promise<{entities: import("./types.js").Entity[], missing: string[], omitted: number}>}
   */
  async everywhere(routers, type, names = [], selection = {}) {
    const answers = await this.each(routers, async (r) => await this.supports(r, type) && this.query(r, type, names, selection));
    return {
      entities: answers.flatMap(({ router, result }) => (result ?? []).map((e) => ({ ...e, router, addressKey: e.key, key: `${router.id}/${e.identity}` }))),
      missing: answers.filter(({ result }) => !result || result.cut).map(({ router }) => router.id),
      omitted: answers.reduce((sum, { result }) => sum + (result?.omitted ?? 0), 0),
    };
  }

  /**
   * Returns entities of a type, with those of the named attributes that the router has.
   * @param {import("./types.js").Router} router
   * @param {string} type
   * @param {string[]} names
   * @param {import("./selection.js").Selection} selection
   * @returns {Promise<import("./selection.js").Rows>}
   */
  async query(router, type, names, { where = [], search = [], limit = MAX_READ, ...rest } = {}) {
    const rows = [], known = await this.supports(router, type);
    if (!known) return rows;
    const body = { attributeNames: names.filter((name) => known.includes(name)), where: this.sizes.long(type) ? [...where, ...search] : where, limit, ...rest };
    body.orderBy &&= body.orderBy.filter((name) => known.includes(name.replace(/^-/, "")));
    while (rows.length < MAX_READ) {
      const { attributeNames, results, listed, matched, totals } = await this.request(router,
        { operation: "QUERY", type: "org.amqp.management", entityType: TYPE + type, offset: rows.length, count: PAGE }, body);
      if (!rows.length && listed != null) {
        this.sizes.note(router.id, type, listed);
        Object.assign(rows, { listed, totals, omitted: Math.max(0, matched - limit) });
      }
      for (const values of results) {
        const row = {};
        attributeNames.forEach((name, i) => { row[name] = values[i]; });
        rows.push(row);
      }
      if (results.length < PAGE || rows.length >= matched) return rows;
    }
    rows.cut = true;
    return rows;
  }

  change(router, operation, type, identity, attributes) {
    return this.request(router, { operation, type: TYPE + type, identity }, attributes);
  }

  log(router, limit) {
    return this.request(router, { operation: "GET-LOG", type: "org.amqp.management", limit });
  }

  /** Returns the routers of the mesh that have not stopped, this one first. */
  routers() {
    return this.roster.list();
  }

  /**
   * Finds out whether a silent router answers again. It waits only briefly, because that router must not delay every view.
   * @param {import("./types.js").Router} router
   */
  #probe(router) {
    if (!this.#probes.has(router.id)) {
      const answer = this.request(router, { operation: "GET-ANNOTATIONS", type: "org.amqp.management" }).catch(() => {}).then(() => this.#probes.delete(router.id));
      this.#probes.set(router.id, Promise.race([answer, new Promise((resolve) => { setTimeout(resolve, PROBE_WAIT); })]));
    }
    return this.#probes.get(router.id);
  }

  /**
   * Asks several routers at the same time. Those that fail have an error instead of a result.
   * @template T
   * @param {import("./types.js").Router[]} routers
   * @param {(router: import("./types.js").Router) => Promise<T>} ask
   * @returns {Promise<{router: import("./types.js").Router, result?: T, error?: Error}[]>}
   */
  each(routers, ask) {
    return Promise.all(routers.map(async (router) => {
      try {
        if (router.unreachable) throw new Error(`router ${router.id} cannot be reached`);
        if (this.silent.has(router.id)) await this.#probe(router);
        if (this.silent.has(router.id)) throw new Error(`router ${router.id} does not answer`);
        return { router, result: await ask(router) };
      } catch (error) {
        if (this.connection.over) throw this.connection.over;
        return { router, error };
      }
    }));
  }
}
