// Finds the wildcard and named subscriptions of many topics at once. No router can: it knows only its own receivers.

/** @typedef {import("./types.js").Entity} Entity */
/** @typedef {{next: Map<string, Branch>, rows: Entity[]}} Branch */

/** @param {string} name Its words alternate with their separators, which must match as written. */
const tokens = (name) => name.split(/([./])/);
/** @param {string} name */
const isPattern = (name) => tokens(name).some((word) => word === "*" || word === "#");
/** @param {string} name The row of a named subscription is called $share/NAME/TOPIC, behind its tenant if it has one. */
export const topicOf = (name) => name.replace(/(^|\/)\$share\/[^/]+\//, "$1");
/** @param {string} name Returns the NAME in it, if it is that of a named subscription. */
export const shareOf = (name) => /(?:^|\/)\$share\/([^/]+)\//.exec(name)?.[1];
/** @param {string} name */
export const namesSubscription = (name) => shareOf(name) != null || isPattern(name);
/** @param {Entity} row */
const isSubscription = (row) => row.distribution === "topic" && (topicOf(row.address) !== row.address || (row.receivers && isPattern(row.address)));
/** @returns {Branch} */
const branch = () => ({ next: new Map(), rows: [] });

/**
 * Returns a function that gives the rows whose pattern matches a topic, by the rules of subscription.Spec.Matches.
 * @param {Entity[]} rows of the traffic entity
 * @returns {(topic: string) => Entity[]}
 */
export function wildcardIndex(rows) {
  const root = branch();
  for (const row of rows.filter(isSubscription)) {
    let at = root;
    for (const token of tokens(topicOf(row.address))) {
      const next = at.next.get(token) ?? branch();
      at.next.set(token, next);
      at = next;
    }
    at.rows.push(row);
  }
  return (topic) => (isPattern(topic) ? [] : matches(root, tokens(topic), 0).filter((r) => !/^[$_]/.test(topic) || topicOf(r.address)[0] === "$"));
}

/**
 * @param {Branch | undefined} at
 * @param {string[]} topic
 * @param {number} i
 * @returns {Entity[]}
 */
function matches(at, topic, i) {
  if (!at) return [];
  const rest = (/** @type {Branch | undefined} */ b) => b?.next.get("#")?.rows ?? [];
  if (i === topic.length) return at.rows.concat(rest(at.next.get(".")), rest(at.next.get("/")));
  return rest(at).concat(matches(at.next.get(topic[i]), topic, i + 1), topic[i] ? matches(at.next.get("*"), topic, i + 1) : []);
}
