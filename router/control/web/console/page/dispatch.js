// Derives traffic rows for Qpid Dispatch, which lacks that entity.

import { betweenRouters } from "./peers.js";
import { addressOf } from "./words.js";

/** @typedef {import("./types.js").Entity} Entity */

export const ADDRESS = ["key", "distribution", "gate", "waitingCount", "deliveriesIngress"];
export const LINK = ["identity", "linkType", "linkDir", "owningAddr", "connectionId", "peer", "deliveryCount", "unsettledCount", "undeliveredCount"];

/**
 * Returns rows whose message counts are increases since the last poll. An address may have several.
 * @param {import("./types.js").Router} router
 * @param {{connections: Entity[], addresses: Entity[], links: Entity[]}} entities
 * @param {import("./history.js").Deltas} deltas
 */
export function deriveTraffic(router, { connections, addresses, links }, deltas) {
  const byId = new Map(connections.map((c) => [`${c.identity}`, c]));
  /** @type {Entity[]} */
  const rows = [];
  /** @type {Map<string, number>} */
  const addressed = new Map();
  let anonymous = 0;
  for (const l of links) {
    const c = byId.get(`${l.connectionId}`), sends = l.linkDir === "in";
    const count = deltas.of(`link ${l.identity}`, l.deliveryCount);
    if (!c || c.role === "inter-router") continue;
    if (sends && !l.peer) {
      if (l.owningAddr) addressed.set(l.owningAddr, (addressed.get(l.owningAddr) ?? 0) + count);
      else if (c.role === "normal" || (c.role === "edge" && !router.edge)) anonymous += count;
    }
    // Qpid Dispatch gives a routed link's address without class and phase.
    const address = addressOf(l.owningAddr) ?? (l.peer ? l.owningAddr : null);
    if (address == null || betweenRouters(c)) continue;
    const row = { address, linkRouted: Boolean(l.peer), unsettled: sends ? 0 : l.unsettledCount, waiting: l.undeliveredCount };
    if (c.role === "normal") rows.push(sends ? { ...row, senders: 1, fromClients: count } : { ...row, receivers: 1, toClients: count });
    else rows.push(sends ? { ...row, brokerSenders: 1, fromBrokers: count } : { ...row, brokerReceivers: 1, toBrokers: count });
  }
  const used = new Set(rows.map((r) => r.address));
  for (const a of addresses) {
    const address = addressOf(a.key);
    if (address == null) continue;
    // What no addressed link accounts for has come over an anonymous one. Links and addresses are
    // read at different moments, so this may be slightly negative; that evens out in the next poll.
    const rest = deltas.of(`address ${a.key}`, a.deliveriesIngress) - (addressed.get(a.key) ?? 0);
    const fromClients = anonymous ? rest : 0;
    if (fromClients || a.waitingCount || used.has(address)) {
      rows.push({ address, distribution: a.distribution, full: a.gate === "full", waiting: a.waitingCount, fromClients });
    }
  }
  return rows;
}
