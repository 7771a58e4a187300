// The links of clients at all routers, with who is behind them and how they are in words.

import { failureText } from "./balance.js";
import { breath, shortened } from "./dom.js";
import { betweenRouters, peerKind } from "./peers.js";
import { oneOf } from "./selection.js";
import { Rates, addressOf, duration, many, number } from "./words.js";

const LINK = ["identity", "linkName", "linkType", "linkDir", "owningAddr", "connectionId", "peer", "trafficAddress", "deliveryCount", "creditAvailable", "capacity", "undeliveredCount", "unsettledCount",
  "oldestUnsettledSeconds", "zeroCreditSeconds", "waitsFor", "waitsForAddress", "waitsForPeer", "waitsSeconds", "streamWaitsFor",
  "waitReason", "receiverRole", "rejectedCount", "releasedCount", "modifiedCount"];
const CONNECTION = ["identity", "container", "host", "user", "role"];

/**
 * Returns the links of clients and brokers, those of one address with the receivers of some patterns and the senders to some
 * topics, or all links of one connection.
 * @param {import("./types.js").Page} page
 * @param {import("./words.js").Rates} rates
 * @param {{routers?: import("./types.js").Router[], address?: string, patterns?: string[], topics?: string[], connection?: string,
 *   waitReason?: string, selection?: import("./selection.js").Selection}} only
 */
export async function loadLinks(page, rates, only = {}) {
  const m = page.management;
  const where = [];
  if (only.address) where.push({ attributes: ["trafficAddress", "owningAddr"], in: [only.address, ...only.patterns ?? [], ...only.topics ?? []] });
  if (only.connection) where.push(oneOf("connectionId", [only.connection.slice(only.connection.lastIndexOf("/") + 1)]));
  if (only.waitReason) where.push(oneOf("waitReason", [only.waitReason]));
  const answers = await m.each(only.routers ?? page.routers, async (router) => {
    const links = await m.query(router, "router.link", LINK, { ...only.selection, where });
    const theirs = links.listed == null ? [] : [oneOf("identity", new Set(links.map((l) => l.connectionId)))];
    return [links.length ? await m.query(router, "connection", CONNECTION, { where: theirs }) : [], links];
  });
  rates.look();
  const stuck = new Set(page.reports.filter((p) => p.kind === "stuck-receiver").map((p) => p.connection));
  const all = Object.assign([], { omitted: 0 });
  for (const { router, result } of answers) {
    if (!result) continue;
    const [connections, links] = result;
    const by = new Map(connections.map((c) => [`${c.identity}`, c]));
    all.cut ||= links.cut;
    all.omitted += links.omitted ?? 0;
    let n = 0;
    for (const l of links) {
      if (++n % 1000 === 0) await breath();
      const c = by.get(`${l.connectionId}`), connection = `${router.id}/${l.connectionId}`;
      if (!c || (only.waitReason && l.waitReason !== only.waitReason)) continue;
      const address = l.trafficAddress ?? addressOf(l.owningAddr) ?? (l.peer ? l.owningAddr : null);
      if (only.connection ? only.connection !== connection : betweenRouters(c) || (address == null && l.owningAddr)) continue;
      const related = (l.linkDir === "out" ? only.patterns : only.topics)?.includes(address);
      if (only.address ? only.address !== address && !related : !only.connection && peerKind(c) === "monitor") continue;
      const key = `${router.id}/${l.identity}`, { bad, words } = withRole(l, condition(l, stuck.has(connection)));
      all.push({
        ...l, key, router, address, connection, broker: c.role === "route-container", client: c, sends: l.linkDir === "in",
        failures: failureText({ rejected: l.rejectedCount, released: l.releasedCount, modified: l.modifiedCount }, number),
        rate: rates.of(key, l.deliveryCount), bad, words,
      });
    }
  }
  return all;
}

/**
 * Returns the senders that their user's maxMessagesPerSecond slows down.
 * @param {import("./types.js").Page} page
 * @param {import("./types.js").Router[]} routers
 * @returns {Promise<import("./types.js").Entity[]>}
 */
export const rateLimitedLinks = (page, routers) => loadLinks(page, new Rates(), { routers, waitReason: "rate-limit" });

/**
 * Says which receiver of an address with singleActive gets the messages.
 * @param {import("./types.js").Entity} l
 * @param {{bad: number, words: string}} state
 */
function withRole(l, state) {
  if (l.receiverRole === "active") return { ...state, words: `is the active receiver, and ${state.words}` };
  return l.receiverRole === "standby" && !state.bad ? { bad: 0, words: "is a standby" } : state;
}

/** What a large message waits for, by streamWaitsFor. */
const STREAM = {
  "sender": () => "its sender",
  "gathering": () => "its sender",
  "session": () => "room in its session",
  "memory": () => "memory",
  "backlog": () => "earlier messages of the link",
  "credit": (peer) => `credit from ${peer ?? "a receiver"}`,
  "slow-receiver": (peer) => `${peer ?? "a receiver"} to read`,
  "earlier-message": () => "an earlier large message",
  "stream-link": () => "a free stream link",
  "slow-router": (peer) => peer ?? "the next router",
  "next-routers": (peer) => peer ?? "the next routers",
  "order": () => "agreement on its order",
};

/** A receiver that has taken or settled a message within this many seconds is busy, although it has no credit. */
const BUSY_SECONDS = 10;

/**
 * Says in words how a link is. Bad is 2 if somebody has to look at it, 1 if it waits.
 * @param {import("./types.js").Entity} l
 * @param {boolean} stuck The router reports the link's connection as a stuck receiver. Only it knows how long a job may take.
 */
function condition(l, stuck) {
  if (l.deliveryCount == null) return { bad: 0, words: "carries the routers' own messages" };
  const since = l.waitsSeconds ? ` for ${duration(l.waitsSeconds)}` : "";
  const waits = l.waitsSeconds ? `has waited ${duration(l.waitsSeconds)} for` : "waits for";
  if (l.linkDir === "in") {
    const peer = l.waitsForPeer ? shortened(l.waitsForPeer) : null;
    if (["stream", "receivers", "window"].includes(l.waitsFor) && Object.hasOwn(STREAM, l.streamWaitsFor)) {
      return { bad: 1, words: `has a large message that ${waits} ${STREAM[l.streamWaitsFor](peer)}` };
    }
    if (l.waitReason === "dead-letter") return { bad: 1, words: `${waits} a reader of ${shortened(addressOf(l.waitsForAddress) ?? "")} to accept its dead letters` };
    switch (l.waitsFor) {
      case "receiver": return { bad: 1, words: peer ? `${waits} a worker of ${peer}` : "waits: nobody receives from this address" };
      case "receivers": return { bad: 1, words: `${waits} ${peer ?? "a receiver"}` };
      case "rate": return { bad: 1, words: "is slowed by its user's rate limit (maxMessagesPerSecond)" };
      case undefined: case null: break;
      default: return { bad: 1, words: `${waits} ${peer ?? l.waitsFor}` };
    }
    return { bad: 0, words: l.creditAvailable ? `may send ${many(l.creditAvailable, "message")}` : "has no credit at the moment" };
  }
  const has = l.unsettledCount, bad = stuck ? 2 : 1;
  if (l.waitsFor === "outcome") {
    return { bad, words: `has ${many(has, "message")} and has not settled ${has === 1 ? "it" : "them"} for ${duration(l.waitsSeconds)}` };
  }
  if (l.waitsFor === "credit" && (l.waitsSeconds ?? 0) < (stuck ? 1 : BUSY_SECONDS)) {
    return { bad: 0, words: has ? `is busy with ${many(has, "message")}` : "is busy" };
  }
  if (l.waitsFor === "credit") return { bad, words: `has given no credit${since}, but messages wait for it` };
  if (l.waitsFor) return { bad: 1, words: `has read too slowly${since}` };
  if (l.creditAvailable) return { bad: 0, words: `is ready for ${many(l.creditAvailable, "message")}` };
  if (has) return { bad: 0, words: `works on ${many(has, "message")}` };
  return { bad: stuck ? 2 : 0, words: "gives no credit" };
}
