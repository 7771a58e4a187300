// Has the page's router sort and group problem reports, with the code that "sluice stat" uses (GET-PROBLEM-GROUPS).

import { encode, long } from "./amqp.js";
import { many } from "./words.js";

/** @typedef {import("./types.js").Entity} Entity */
/** @typedef {import("./types.js").Triage} Triage */

/** The bytes of a request that are kept for everything but the reports. */
const ENVELOPE = 512;
/** How many reports get a card if they cannot be grouped. */
const MAX_UNGROUPED = 50;

/** @type {Triage} */
export const NO_PROBLEMS = { sorted: [], roots: [], cards: [], notice: "", failed: false };

/** Replaces names with short tokens, so that thousands of reports fit into one request. The router only compares them. */
class Tokens {
  /** @type {Map<string, string>} */
  #tokens = new Map();
  /** @type {Map<string, string>} By token. */
  names = new Map();

  /** @param {string | null | undefined} name */
  of(name) {
    if (!name) return null;
    const token = this.#tokens.get(name) ?? this.#tokens.size.toString(36);
    this.#tokens.set(name, token);
    this.names.set(token, name);
    return token;
  }
}

/**
 * Returns the fields of a report in the order of the request.
 * @param {Entity} p
 * @param {Tokens} tokens
 */
function fieldsOf(p, tokens) {
  const integer = (/** @type {number | undefined} */ n) => (n ? long(BigInt(n)) : null);
  return [
    p.router.id, p.kind, integer(p.others), p.critical, p.partial, p.rank, integer(p.since), integer(p.waiting),
    ...[p.cause, p.address, p.subject, p.connection, p.text].map((name) => tokens.of(name)),
    p.explains?.length ? p.explains.map((/** @type {string} */ cause) => tokens.of(cause)) : null, p.slowWorkers,
  ];
}

/**
 * Returns the indexes of the reports that fit into a request, in ascending order. Routers list their worst problems first,
 * so each router's first report has precedence over any router's second, and so on.
 * @param {Entity[]} reports
 * @param {unknown[][]} rows their fields
 * @param {number} room bytes
 */
function fitting(reports, rows, room) {
  /** @type {Map<string, number>} */
  const seen = new Map();
  const places = reports.map(({ router: { id } }) => {
    const place = seen.get(id) ?? 0;
    seen.set(id, place + 1);
    return place;
  });
  const chosen = [];
  for (const i of [...reports.keys()].sort((a, b) => places[a] - places[b])) {
    room -= encode(rows[i]).length;
    if (room < 0) break;
    chosen.push(i);
  }
  return chosen.sort((a, b) => a - b);
}

/**
 * @param {import("./management.js").Management} m
 * @param {Entity[]} reports
 * @param {boolean} selected
 * @returns {Promise<Triage>}
 */
async function ask(m, reports, selected) {
  const router = { id: m.self }, tokens = new Tokens();
  const rows = reports.map((p) => fieldsOf(p, tokens));
  const sent = fitting(reports, rows, await m.maxRequestSize(router) - ENVELOPE);
  if (!sent.length) throw new Error("your user's maxMessageSize is too small for the request");
  const reply = await m.request(router, { operation: "GET-PROBLEM-GROUPS", type: "org.amqp.management" }, { reports: sent.map((i) => rows[i]), selected });

  const report = (/** @type {number} */ i) => reports[sent[i]];
  /** @type {(entry: Entity) => Entity} */
  const card = ({ members, effects, folded, summaries }) => ({
    ...report(members[0]), members: members.map(report), effects: effects.map(report), folded: folded.map(card),
    summaries: summaries.map((/** @type {{text: string, examples: [number, string][]}} */ { text, examples }) => (
      { text, examples: examples.map(([i, token]) => ({ ...report(i), name: tokens.names.get(token) })) })),
  });
  const included = new Set(sent), omitted = reports.filter((_, i) => !included.has(i));
  const left = many(omitted.length, "more problem report is", "more problem reports are");
  return {
    sorted: [...reply.sorted.map(report), ...omitted], roots: reply.roots.map(report), cards: reply.entries.map(card),
    notice: omitted.length ? `${left} not shown. "sluice stat problems --all" covers all of them.` : "", failed: false,
  };
}

/**
 * Gives the first reports a card each, and says why.
 * @param {Entity[]} reports
 * @param {string} notice
 * @returns {Triage}
 */
export function ungrouped(reports, notice) {
  const cards = reports.slice(0, MAX_UNGROUPED).map((p) => ({ ...p, members: [p], effects: [], folded: [], summaries: [] }));
  return { sorted: reports, roots: reports, cards, notice, failed: true };
}

/**
 * Sorts and groups reports. If the router fails to do so, the result still has the reports.
 * @param {import("./management.js").Management} m
 * @param {Entity[]} reports
 * @param {boolean} selected They are a part of an earlier result, so they keep their order, and none is removed.
 * @returns {Promise<Triage>}
 */
export async function triage(m, reports, selected = false) {
  if (!reports.length) return NO_PROBLEMS;
  const [{ result, error }] = await m.each([{ id: m.self }], () => ask(m, reports, selected));
  return result ?? ungrouped(reports, `The problem reports could not be sorted and grouped by cause: ${error?.message}. At most ${MAX_UNGROUPED} are shown.`);
}
