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
 * Older routers report "anonymous" for an outgoing connection that used a certificate.
 * @param {Entity} c
 * @returns {string}
 */
export const userOf = (c) => (c.sasl === "EXTERNAL" && (c.user ?? "anonymous") === "anonymous" ? "(certificate)" : c.user ?? "anonymous");
