// Who is at the other end of a connection.

/** @typedef {import("./types.js").Entity} Entity */

/**
 * Both ends of an edge connection have the role "edge", so the kind depends on who reports it.
 * @param {Entity} c a connection or a connector, with its router
 */
export function peerKind(c) {
  switch (c.role) {
    case "inter-router": return "interior router";
    case "edge": return c.router.edge ? "interior router" : "edge router";
    case "route-container": return "broker";
    default: return /^sluice-(console|stat)-\w+$/.test(c.container) ? "monitor" : "client";
  }
}

/** @param {Entity} c */
export const betweenRouters = (c) => c.role === "inter-router" || c.role === "edge";

/**
 * Qpid Dispatch may report no user for an outgoing connection that used a certificate.
 * @param {Entity} c
 * @returns {string}
 */
export const userOf = (c) => (c.sasl === "EXTERNAL" && (c.user ?? "anonymous") === "anonymous" ? "(certificate)" : c.user ?? "anonymous");

/**
 * A client is named by its user, because most libraries choose a random container ID.
 * @param {Entity} c
 * @returns {string}
 */
export function peerName(c) {
  const authenticated = c.role === "normal" && c.user && c.user !== "anonymous";
  return authenticated ? c.user : c.container || c.host;
}

/**
 * The name together with the container ID, for searching and for questions about one connection.
 * @param {Entity} c
 */
export const fullName = (c) => (c.container && c.container !== peerName(c) ? `${peerName(c)} (${c.container})` : peerName(c));

/** Seconds without credit after which a broker counts as blocked. */
const BLOCKED_AFTER = 10;

/** @param {Entity} link of a broker's connection */
export const withholdsCredit = (link) => link.linkDir === "out" && link.zeroCreditSeconds >= BLOCKED_AFTER;
