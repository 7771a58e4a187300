import { fitted, h } from "../dom.js";
import { linkTo, listView, peerLink } from "../parts.js";
import { fullName } from "../peers.js";
import { MAX_ROWS, oneOf } from "../selection.js";
import { shareOf, topicOf } from "../wildcards.js";
import { duration, number } from "../words.js";

/** @typedef {import("../types.js").Entity} Entity */

const COUNTS = ["receiverCount", "matchedCount", "unmatchedCount", "lostCount", "waitingCount"];

/**
 * A named subscription has a row at every router that knows it, each with its part of the counts. Each router keeps its own
 * times, so the merged row has the longest absence and the earliest end.
 * @param {Entity[]} subscriptions
 */
function mergeShared(subscriptions) {
  /** @type {Map<string, Entity>} */
  const merged = new Map();
  for (const s of subscriptions) {
    const key = s.kind === "shared" ? s.addressKey : s.key, first = merged.get(key);
    const row = first ?? { ...s, key, routers: [] };
    if (first) for (const name of COUNTS) row[name] = (row[name] ?? 0) + (s[name] ?? 0);
    if (s.absentSeconds != null) row.absentSeconds = Math.max(row.absentSeconds ?? 0, s.absentSeconds);
    if (s.endsInSeconds != null) row.endsInSeconds = Math.min(row.endsInSeconds ?? Infinity, s.endsInSeconds);
    row.holdsPublishers ||= s.holdsPublishers;
    if (s.receiverCount) row.routers.push(s.router.id);
    merged.set(key, row);
  }
  return [...merged.values()].map((s) => ({ ...s, class: s.absentSeconds == null ? null : "row-mild" }));
}

/**
 * Adds each subscriber's connection, which knows its user.
 * @param {import("../management.js").Management} m
 * @param {Entity[]} subscriptions
 * @returns {Promise<Entity[]>}
 */
async function withClients(m, subscriptions) {
  const own = subscriptions.filter((s) => s.connectionId != null);
  const answers = await Promise.all([...new Set(own.map((s) => s.router))].map((router) => {
    const ids = new Set(own.filter((s) => s.router === router).map((s) => `${s.connectionId}`));
    return m.everywhere([router], "connection", ["identity", "container", "host", "user", "role"], { where: [oneOf("identity", ids)] });
  }));
  const clients = new Map(answers.flatMap((a) => a.entities).map((c) => [c.key, c]));
  return subscriptions.map((s) => {
    const connection = `${s.router.id}/${s.connectionId}`;
    return { ...s, connection, client: clients.get(connection) ?? { container: s.container } };
  });
}

/**
 * Returns the subscriptions of a topic, and the routers that can name only those to its exact address. For the address of a
 * named subscription, it returns that subscription.
 * @param {import("../types.js").Page} page
 * @param {string} topic
 */
export async function subscriptionsOf({ management: m, routers }, topic) {
  const share = shareOf(topic);
  const answers = await m.each(routers, async (router) => {
    if (share != null) {
      const namesakes = await m.query(router, "subscription", [], { where: [oneOf("share", [share])], limit: MAX_ROWS });
      return { rows: namesakes.filter((s) => s.share === share && s.address === topicOf(topic)), omitted: 0, complete: true };
    }
    const matching = await m.query(router, "subscription", [], { where: [{ attributes: ["key"], topic }], limit: MAX_ROWS }).catch((err) => {
      if (err.status !== 400) throw err;
    });
    if (matching?.listed != null) return { rows: matching, omitted: matching.omitted ?? 0, complete: true };
    const exact = matching ?? await m.query(router, "subscription", [], { where: [oneOf("address", [topic])], limit: MAX_ROWS });
    return { rows: exact.filter((s) => s.address === topic), omitted: 0, complete: false };
  });
  const rows = answers.flatMap(({ router, result }) => (result?.rows ?? []).map((s) => ({ ...s, router, addressKey: s.key, key: `${router.id}/${s.identity}` })));
  return {
    rows: await withClients(m, mergeShared(rows)),
    omitted: answers.reduce((sum, { result }) => sum + (result?.omitted ?? 0), 0),
    missing: answers.filter(({ result }) => !result?.complete).map(({ router }) => router.id),
  };
}

/** @param {number | undefined} seconds */
const durationOrDash = (seconds) => (seconds == null ? "–" : duration(seconds));

/** @param {Entity} s The time of an absent subscription does not run at an edge router that has no uplink. */
function endsIn(s) {
  if (s.absentSeconds == null || s.endsInSeconds != null) return durationOrDash(s.endsInSeconds);
  return s.lifetime === "declared" ? "never" : "not while the uplink is down";
}

/** @param {Entity} s */
function kindOf(s) {
  if (s.closed) return "closed";
  return s.exclusive && s.lifetime === "durable" ? "exclusive" : s.lifetime ?? s.kind;
}

/** @type {import("../types.js").Column[]} */
export const subscriptionColumns = [
  { title: "Address", order: ["address"], value: (s) => s.address, show: (s) => linkTo("addresses", s.address) },
  { title: "Kind", order: ["kind", "lifetime"], value: kindOf },
  { title: "Subscriber", order: ["share", "container"], value: (s) => s.share ?? fullName(s.client), show: (s) => (s.share ? fitted(s.share) : peerLink(s.connection, s.client)) },
  { title: "Filter", order: ["filter"], value: (s) => s.filter, show: (s) => [s.filter && h("code", {}, s.filter), s.noLocal ? " no-local" : !s.filter && "–"] },
  { title: "Receivers", order: ["receiverCount"], value: (s) => s.receiverCount, numeric: true },
  { title: "Matched", order: ["matchedCount"], value: (s) => s.matchedCount, numeric: true },
  { title: "Unmatched", order: ["unmatchedCount"], value: (s) => s.unmatchedCount, numeric: true },
  { title: "Lost", order: ["lostCount"], value: (s) => s.lostCount, numeric: true },
  { title: "Waiting", order: ["waitingCount"], value: (s) => s.waitingCount, show: (s) => [number(s.waitingCount), s.holdsPublishers && h("small", {}, "publishers wait")], numeric: true },
  { title: "Absent", order: ["absentSeconds"], value: (s) => s.absentSeconds, show: (s) => durationOrDash(s.absentSeconds), numeric: true },
  { title: "Ends in", order: ["endsInSeconds"], value: (s) => s.endsInSeconds, show: endsIn, numeric: true },
  { title: "Routers", value: (s) => s.routers.join(", ") },
];

export default listView({
  title: "Subscriptions",
  about: "Named subscriptions, also while they have no worker, and receivers with a filter or a wildcard. Messages that an earlier router filtered out are not in a receiver's unmatched count.",
  type: "subscription",
  empty: "There are no subscriptions.",
  guide: "subscriptions",
  sort: "Address",
  searched: ["address", "kind", "lifetime", "share", "container", "filter"],
  columns: subscriptionColumns,
  rows: (subscriptions, page) => withClients(page.management, mergeShared(subscriptions)),
});
