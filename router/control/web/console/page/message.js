// A client's message as the page shows it.

import { Reader } from "./amqp.js";
import { h } from "./dom.js";

/**
 * @typedef {object} Message
 * @property {string[][]} failure For a dead letter, the labels and values that say why its job has failed.
 * @property {string[][]} headers The names and values of the header, the properties and the other annotations.
 * @property {string} body
 * @property {number} [ttl] milliseconds
 */

const HEADER_SECTION = 0x70, PROPERTIES_SECTION = 0x73, ANNOTATIONS_SECTION = 0x72, FIRST_BODY_SECTION = 0x75, LAST_BODY_SECTION = 0x77;
/** @type {Record<number, string[]>} The fields of the sections that are lists. */
const FIELDS = {
  [HEADER_SECTION]: ["durable", "priority", "ttl", "first-acquirer", "delivery-count"],
  [PROPERTIES_SECTION]: ["message-id", "user-id", "to", "subject", "reply-to", "correlation-id", "content-type", "content-encoding",
    "absolute-expiry-time", "creation-time", "group-id", "group-sequence", "reply-to-group-id"],
};
/** The labels of the annotations that routers add to a dead letter. */
const FAILURE = new Map([
  ["x-opt-sluice.failed-address", "Dead letter of"], ["x-opt-sluice.failed-reason", "Reason"],
  ["x-opt-sluice.failed-attempts", "Attempts"], ["x-opt-sluice.failed-error", "Error"],
]);
/** Characters of a body or a value that are shown. */
const MAX_TEXT = 1000;

/** @param {unknown} v */
function text(v) {
  if (typeof v === "string") return v;
  if (v instanceof Date) return v.toJSON() ?? "invalid time";
  return v instanceof Uint8Array ? new TextDecoder().decode(v) : JSON.stringify(v);
}

/** @param {string} s */
export const excerpt = (s) => (s.length > MAX_TEXT ? `${s.slice(0, MAX_TEXT)} [truncated]` : s);

/**
 * @param {Uint8Array} encoded
 * @param {boolean} [truncated] The bytes are only the beginning of the message.
 * @returns {Message}
 */
export function readMessage(encoded, truncated = false) {
  /** @type {Message} */
  const m = { failure: [], headers: [], body: "" };
  const r = Object.assign(new Reader(encoded), { truncated, exact: true });
  try {
    while (r.more) {
      const { code, value } = r.any();
      if (code === HEADER_SECTION) m.ttl = value[FIELDS[code].indexOf("ttl")] ?? undefined;
      if (code >= FIRST_BODY_SECTION && code <= LAST_BODY_SECTION) m.body += text(value);
      if (code >= FIRST_BODY_SECTION) continue;
      for (const [name, v] of FIELDS[code]?.map((field, i) => [field, value[i]]) ?? Object.entries(value ?? {})) {
        if (v == null) continue;
        const label = code === ANNOTATIONS_SECTION && FAILURE.get(name);
        (label ? m.failure : m.headers).push([label || name, excerpt(text(v))]);
      }
    }
  } catch (err) {
    m.body = `(this page cannot show the message: ${truncated ? "it is too large" : /** @type {Error} */ (err).message})`;
  }
  return m;
}

/**
 * Shows lists of names and values side by side.
 * @param {...string[][]} lists
 */
export const fields = (...lists) => h("div", { class: "fields" }, lists.filter((list) => list.length > 0)
  .map((list) => h("dl", {}, list.map(([name, value]) => [h("dt", {}, name), h("dd", {}, value)]))));
