import { acrossRouters, listView, routersColumn } from "../parts.js";
import { configuredBytes, duration, number } from "../words.js";

/** @param {import("../types.js").Entity} r */
const options = (r) => [
  r.waypoint && "waypoint", r.redeliver && "redeliver", (r.enableFallback || r.fallback) && "fallback", r.priority != null && r.priority >= 0 && `priority ${r.priority}`,
  r.workQueue && "work queue", r.singleActive && "single active receiver", r.messageGroups && "message groups",
  r.retrySeconds > 0 && `retry for ${duration(r.retrySeconds)}`, r.deadLetterAddress && `dead letters to ${r.deadLetterAddress}`,
  ["queued", "stored"].includes(r.acceptWhen) && `accepted when ${r.acceptWhen}`,
  r.ttlSeconds > 0 && `messages expire after ${duration(r.ttlSeconds)}`,
  r.wholeBytes > 0 && !r.wholeBytesOmitted && `whole messages up to ${configuredBytes(r.wholeBytes)}`,
  r.wholeBytes === 0 && r.wholeBytesOmitted === false && "large messages streamed",
  r.withoutReceiver === "release" && "release without a receiver",
  r.withoutReceiver === "pause" && "pause without a receiver",
  r.unsettledTimeoutSeconds > 0 && `settle within ${duration(r.unsettledTimeoutSeconds)}`,
  r.multicastPatienceSeconds > 0 && `skip slow receivers after ${duration(r.multicastPatienceSeconds)}`,
].filter(Boolean).join(", ") || null;

/** @type {import("../types.js").Column[]} */
const columns = [
  { title: "Addresses", order: ["prefix", "pattern"], value: (r) => r.pattern || r.prefix },
  { title: "Match", value: (r) => (r.pattern ? "pattern" : "prefix") },
  { title: "Distribution", order: ["distribution"], value: (r) => r.distribution },
  { title: "Options", value: options },
  { title: "Backlog limit", order: ["waitingHighBytes"], value: (r) => (r.waitingHighBytes ? `${configuredBytes(r.waitingHighBytes)} or ${number(r.waitingHighCount)} messages` : null) },
];

export default listView({
  title: "Address rules",
  about: "The most specific rule applies to an address. All routers should have the same rules.",
  type: "router.config.address",
  empty: "No address rules are configured, so every address has the default distribution.",
  guide: "delivery",
  sort: "Addresses",
  searched: ["prefix", "pattern", "distribution"],
  columns: [...columns, routersColumn],
  rows: (rules, page) => acrossRouters(rules, columns, page),
});
