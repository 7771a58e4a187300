// Polls all routers for clients and messages, whichever view is shown, and keeps their history.

import { BALANCE, OUTCOMES, lastFailure } from "./balance.js";
import { Deltas, History, MAX_INTERVAL } from "./history.js";
import { ADDRESS, LINK, deriveTraffic } from "./dispatch.js";
import { rateLimitedLinks } from "./links.js";
import { peerKind, userOf } from "./peers.js";
import { MAX_ROWS, oneOf } from "./selection.js";
import { namesSubscription, wildcardIndex } from "./wildcards.js";
import { addressOf, number } from "./words.js";

/** @typedef {import("./types.js").Entity} Entity */
/** @typedef {import("./types.js").Page} Page */
/** @typedef {import("./types.js").Router} Router */
/** @typedef {import("./selection.js").Rows} Rows */
/** @typedef {import("./selection.js").Selection} Selection */
/** @typedef {{router: Router, connections: Rows, addresses: Rows, links?: Rows}} Answer Only routers without the traffic entity give links. */

const COUNTERS = ["fromClients", "toClients", "fromBrokers", "toBrokers", ...OUTCOMES, "failedAttempts", "lostCopies"];
const BACKLOG = ["waiting", "unsettled"];
const SUMMED = [...COUNTERS, ...BACKLOG, "senders", "receivers", "brokerSenders", "brokerReceivers", "stuckReceivers", "paused", "deadLetters",
  "rateLimitedSenders"];
const FLAGS = ["distribution", "dynamic", "linkRouted", "full"];
const TRAFFIC = ["address", ...SUMMED, ...FLAGS, "workQueueSettings", "oldestJobSeconds", "storedJobs", "storedBytes", "storedFailed", "underWay",
  "lastFailure", "lastError", "lastFailureUser", "lastFailureContainer"];
const CONNECTION = ["identity", "container", "role", "dir", "active", "bytesIn", "bytesOut"];
/** An address is stuck when its backlog has not moved for this long. */
const STUCK_AFTER = 10_000;
/** Backlogs, failures and then the most used. Modified messages show as failed attempts. */
export const BY_ACTIVITY = ["-waiting", "-rejected", "-released", "-expired", "-discarded", "-dropped", "-failedAttempts", "-fromClients"];
/** The addresses that need attention come first, then the most used. Routers accept eight sort keys. */
export const BY_STATE = ["-stuckReceivers", "full", "-waiting", "-failedAttempts", "-discarded", "-unsettled", "-fromClients", "-toClients"];
const OTHER_ROLES = ["inter-router", "edge", "route-container"];
/** Characters of the names in one request, which may have 256 KiB. */
const MAX_NAMES = 64_000;

/** @param {Rows} rows */
const isPartial = (rows) => rows.length < (rows.listed ?? 0);

/** @param {Entity} row with the increases of its counters */
function isSentAnonymously(row) {
  if (!row.fromClients || row.senders || row.dynamic) return false;
  return !namesSubscription(row.address); // a subscription counts its topics' messages again
}

/**
 * @param {string} name
 * @returns {Entity}
 */
export const unusedAddress = (name) => ({ key: name, name, patterns: [], ...Object.fromEntries(SUMMED.map((n) => [n, 0])) });

/**
 * Marks the counts among some tiles as lower bounds, if routers are missing.
 * @param {Record<string, import("./types.js").Content | number>} figures
 * @param {Traffic} traffic
 */
export const lowerBounds = (figures, { missing }) => Object.fromEntries(Object.entries(figures)
  .map(([label, value]) => [label, missing.length && typeof value === "number" ? `${number(value)}+` : value]));

export class Traffic {
  /** Its subjects are "mesh", "router/ID", "address/NAME" and "connection/ROUTER/IDENTITY". */
  history = new History();
  /** @type {Map<string, Entity>} Sums over the mesh, by name. */
  addresses = new Map();
  /** @type {Map<string, Entity>} The routers' counts of outcomes, by the subjects of the history. */
  balances = new Map();
  /** @type {string[]} Routers that do not count outcomes. */
  withoutBalance = [];
  /** Matching addresses that routers have left out, at least. */
  omitted = 0;
  /** The number of addresses; in a mesh with long lists a lower bound. */
  addressCount = { value: 0, exact: true };
  /** @type {Entity[]} Of long lists, those of routers and brokers and the watched ones. */
  connections = [];
  /** @type {Entity[]} The connections whose rates the view shows. */
  watched = [];
  /** @type {string[]} Routers that have not answered, or are out of reach. */
  missing = [];
  /** @type {string[]} Routers whose figures are missing or truncated. */
  incomplete = [];
  /** @type {Map<string, number>} By router, the clients that are not among the connections. */
  #unlisted = new Map();
  /** @type {Map<string, {addresses: Deltas, connections: Deltas}>} */
  #deltas = new Map();
  /** @type {Map<string, Entity[]>} By router, the addresses to which only anonymous senders have just sent there. */
  #sentAnonymously = new Map();
  #due = 0;
  #focus = "";

  /**
   * Polls, unless that would keep the routers busy for more than a fifth of the time.
   * @param {Page} page
   * @param {Selection} focus The addresses to fetch of long lists.
   */
  async poll(page, focus = { orderBy: BY_STATE }) {
    const at = performance.now(), m = page.management;
    const refocused = m.sizes.long("traffic") && JSON.stringify(focus) !== this.#focus;
    if (at < this.#due && !refocused) return;
    this.#focus = JSON.stringify(focus);
    const results = await m.each(page.routers, (/** @type {Router} */ r) => this.#read(page, r, focus));
    const answers = results.flatMap(({ result }) => result ?? []);
    const complete = await completeSums(page, answers), wildcardsOf = wildcardIndex(await patternRows(page, answers));
    const slowed = await rateLimitedLinks(page, page.routers.filter((r) => this.#sentAnonymously.has(r.id)));
    this.#due = at + (refocused ? 900 : Math.min(Math.max(900, 5 * (performance.now() - at)), MAX_INTERVAL / 4));
    this.missing = [...results.filter(({ result }) => !result).map(({ router }) => router.id), ...m.roster.cutOff ? ["the rest of the mesh"] : []];
    const truncated = answers.filter((a) => a.connections.cut || a.addresses.cut || a.addresses.totals?.incomplete || a.links?.cut);
    this.incomplete = [...this.missing, ...truncated.map(({ router }) => router.id)];
    const before = this.addresses, partial = answers.some((a) => isPartial(a.addresses));
    this.history.next(at, [...partial ? ["address/"] : [], ...answers.filter((a) => isPartial(a.connections)).map((a) => `connection/${a.router.id}/`)]);
    this.addresses = new Map();
    this.balances = new Map();
    this.#sentAnonymously = new Map();
    this.withoutBalance = answers.filter((a) => a.addresses.totals?.accepted == null).map((a) => a.router.id);
    this.#deltas = new Map(answers.map(({ router: { id } }) => [id, this.#deltas.get(id) ?? { addresses: new Deltas(), connections: new Deltas() }]));
    this.#unlisted = new Map(answers.map(({ router, connections: c }) => [router.id, c.listed == null ? 0 : c.listed - c.length]));
    this.connections = answers.flatMap((a) => a.connections);
    for (const answer of answers) {
      this.#addConnections(answer);
      this.#addBalances(answer); // before the counters become increases
      this.#addAddresses(answer, complete);
    }
    this.#addSlowedUsers(slowed);
    const value = Math.max(this.addresses.size, ...answers.map((a) => a.addresses.listed ?? 0));
    this.addressCount = { value, exact: !partial || answers.length === 1 };
    this.omitted = Math.max(0, ...answers.map((a) => a.addresses.omitted ?? 0));
    for (const a of this.addresses.values()) {
      if (a.waiting && !a.toClients && !a.toBrokers) a.stalledSince = before.get(a.name)?.stalledSince ?? at;
      a.stalled = at - (a.stalledSince ?? at) >= STUCK_AFTER;
      a.backlog = before.get(a.name)?.waiting ? a.waiting : 0; // what only one poll sees is a burst
      const wildcards = a.distribution === "topic" ? wildcardsOf(a.name) : [];
      a.patterns = wildcards.map((row) => row.address);
      for (const row of wildcards) a.receivers += row.receivers;
      if (!a.failedAttempts && a.lastFailure) a.lastFailure = before.get(a.name)?.lastFailure ?? a.lastFailure;
    }
  }

  /**
   * @param {Page} page
   * @param {Router} router
   * @param {Selection} focus
   * @returns {Promise<Answer>}
   */
  async #read({ management: m }, router, focus) {
    const native = await m.supports(router, "traffic");
    const watched = this.watched.filter((c) => c.router.id === router.id).map((c) => `${c.identity}`);
    const search = [{ attributes: ["role", "identity", "container"], in: [...OTHER_ROLES, ...watched, m.container] }];
    const [connections, addresses, links] = await Promise.all([m.query(router, "connection", CONNECTION, { search }), ...(native
      ? [m.query(router, "traffic", TRAFFIC, { ...focus, limit: MAX_ROWS, totals: true })]
      : [m.query(router, "router.address", ADDRESS), m.query(router, "router.link", LINK)])]);
    for (const c of connections) Object.assign(c, { router, key: `${router.id}/${c.identity}` });
    return { router, connections, addresses, links };
  }

  /** @param {Answer} answer */
  #addBalances({ router, addresses }) {
    if (addresses.totals?.accepted == null) return;
    const add = (/** @type {string} */ subject, /** @type {Entity} */ row) => {
      const sum = this.balances.get(subject) ?? {};
      for (const name of BALANCE) sum[name] = (sum[name] ?? 0) + (row[name] ?? 0);
      this.balances.set(subject, sum);
    };
    add("mesh", addresses.totals);
    add(`router/${router.id}`, addresses.totals);
    for (const row of addresses) add(`address/${row.address}`, row);
  }

  /** @param {Answer} answer */
  #addConnections({ router, connections }) {
    const deltas = this.#deltas.get(router.id)?.connections ?? new Deltas();
    deltas.next(isPartial(connections));
    for (const c of connections) {
      if (deltas.knows(`bytesIn ${c.identity}`)) this.history.observe(`connection/${c.key}`);
      for (const name of ["bytesIn", "bytesOut"]) this.history.add(`connection/${c.key}`, name, deltas.of(`${name} ${c.identity}`, c[name]));
    }
  }

  /**
   * @param {Answer} answer
   * @param {Set<string> | undefined} complete The addresses whose sums are complete, unless all are.
   */
  #addAddresses({ router, connections, addresses, links }, complete) {
    const deltas = this.#deltas.get(router.id)?.addresses ?? new Deltas(), { totals } = addresses;
    const whole = ["mesh", `router/${router.id}`], anonymous = [];
    deltas.next(isPartial(addresses));
    if (!links) for (const a of totals ? [totals, ...addresses] : addresses) for (const name of COUNTERS) a[name] = deltas.of(`${name} ${a.address ?? ""}`, a[name]);
    if (totals) this.#record(whole, totals);
    for (const row of links ? deriveTraffic(router, { connections, addresses, links }, deltas) : addresses) {
      if (!totals) this.#record(whole, row);
      if (complete && !complete.has(row.address)) continue;
      const sum = this.addresses.get(row.address) ?? unusedAddress(row.address);
      this.addresses.set(row.address, sum);
      for (const name of SUMMED) sum[name] += row[name] ?? 0;
      for (const name of FLAGS) sum[name] ||= row[name];
      // A job is retried by the settings of its sender's router. Qpid Dispatch reports neither those nor paused jobs.
      if (row.workQueueSettings && (row.waiting || row.senders || !sum.workQueue)) sum.workQueue = row.workQueueSettings;
      if (!row.workQueueSettings && (row.distribution || row.senders)) sum.ordinarySomewhere = true;
      if (!links && isSentAnonymously(row)) anonymous.push(sum);
      if (row.storedJobs || (row.workQueueSettings?.acceptWhen === "stored" && (row.senders || row.full))) {
        (sum.disks ??= []).push({ router: router.id, jobs: row.storedJobs, bytes: row.storedBytes, full: row.full });
      }
      if (row.oldestJobSeconds != null) sum.oldestJobSeconds = Math.max(sum.oldestJobSeconds ?? 0, row.oldestJobSeconds);
      sum.pausedUnknown ||= row.waiting > 0 && row.paused == null;
      // Each router has its own last failure. One whose count has just risen has the newest.
      if (row.lastFailure && (row.failedAttempts || !sum.lastFailure)) sum.lastFailure = lastFailure(row);
      if (deltas.knows(`fromClients ${row.address}`)) this.history.observe(`address/${row.address}`);
      this.#record([`address/${row.address}`], row);
    }
    if (anonymous.length) this.#sentAnonymously.set(router.id, anonymous);
  }

  /**
   * A router does not know where the next message of an anonymous link goes. So this notes the link's user at each address that
   * it may be sending to.
   * @param {Entity[]} links those that a rate limit slows
   */
  #addSlowedUsers(links) {
    for (const [id, addresses] of this.#sentAnonymously) {
      const users = new Set(links.filter((l) => l.router.id === id && l.address == null).map((l) => userOf(l.client)));
      if (users.size) for (const a of addresses) a.slowedUsers = [...new Set([...a.slowedUsers ?? [], ...users])].sort();
    }
  }

  /**
   * @param {string[]} subjects
   * @param {Entity} row
   */
  #record(subjects, row) {
    for (const subject of subjects) for (const name of [...COUNTERS, ...BACKLOG]) this.history.add(subject, name, row[name]);
  }

  /**
   * Counts client connections, at one router or at all. Of a long list, other monitors count too.
   * @param {string} [id]
   */
  clients(id) {
    return this.connections.filter((c) => peerKind(c) === "client" && (id == null || c.router.id === id)).length + this.unlisted(id);
  }

  /**
   * Counts the clients that are not among the connections.
   * @param {string} [id]
   */
  unlisted(id) {
    return id == null ? [...this.#unlisted.values()].reduce((sum, n) => sum + n, 0) : this.#unlisted.get(id) ?? 0;
  }
}

/**
 * Returns rows that include the wildcard and named subscriptions, if there is a topic to match them with.
 * @param {Page} page
 * @param {Answer[]} answers
 * @returns {Promise<Entity[]>}
 */
async function patternRows({ management: m }, answers) {
  if (!answers.some((a) => a.addresses.some((row) => row.distribution === "topic"))) return [];
  const long = answers.filter((a) => isPartial(a.addresses)).map((a) => a.router);
  const { entities } = await m.everywhere(long, "traffic", ["address", "distribution", "receivers"],
    { where: [{ attributes: ["address"], contains: ["*", "#", "$share/"] }], orderBy: ["-toClients"], limit: MAX_ROWS });
  return entities.concat(answers.flatMap((a) => (a.links || isPartial(a.addresses) ? [] : a.addresses)));
}

/**
 * Approximates BY_STATE for the routers that do not sort.
 * @param {Entity} a
 * @param {Entity} b
 */
function byState(a, b) {
  const names = ["stuckReceivers", "waiting", "waitingCount", "unsettled", "fromClients", "toClients", "deliveriesIngress"];
  const first = names.find((name) => a[name] !== b[name]);
  return first ? (b[first] ?? 0) - (a[first] ?? 0) : 0;
}

/**
 * An address may be among the first rows of one router and omitted by another, which has its receivers. This chooses
 * the first addresses of all routers, fetches their omitted rows, and returns their names; undefined if none is omitted.
 * @param {Page} page
 * @param {Answer[]} answers
 */
async function completeSums({ management: m }, answers) {
  if (!answers.some((a) => a.addresses.omitted)) return undefined;
  /** @type {Set<string>} */
  const names = new Set();
  let size = 0;
  for (const { addresses } of answers) if (addresses.listed == null) addresses.sort(byState);
  for (let rank = 0; rank < MAX_ROWS && names.size < MAX_ROWS; rank++) {
    for (const { addresses, links } of answers) {
      const row = addresses[rank], name = row && (links ? addressOf(row.key) : row.address);
      if (name == null || names.has(name) || size + name.length > MAX_NAMES) continue;
      names.add(name);
      size += name.length;
    }
  }
  const cut = new Map(answers.filter((a) => a.addresses.omitted).map((a) => [a.router, a.addresses]));
  await m.each([...cut.keys()], async (/** @type {Router} */ router) => {
    /** @type {Rows} */
    const rows = cut.get(router) ?? [];
    const lacking = new Set(names);
    for (const row of rows) lacking.delete(row.address);
    try {
      if (lacking.size) rows.push(...await m.query(router, "traffic", TRAFFIC, { where: [oneOf("address", lacking)] }));
    } catch {
      rows.cut = true;
    }
  });
  return names;
}
