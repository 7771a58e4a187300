import { fitted, h } from "../dom.js";
import { containerNote, listView, routerColumn } from "../parts.js";
import { peerName } from "../peers.js";
import { clock, duration } from "../words.js";

/** @typedef {import("../types.js").Entity} Entity */

/** @param {Entity} r */
const who = (r) => (r.others ? "(others)" : peerName({ ...r, role: "normal" }));

/** @type {import("../types.js").Column[]} */
export const refusalColumns = [
  { title: "Who", value: who, show: (r) => [fitted(who(r) ?? ""), !r.others && containerNote({ ...r, role: "normal" }), r.vhost && h("small", { class: "quiet" }, `vhost ${r.vhost}`)] },
  { title: "Kind", value: (r) => r.kind },
  { title: "Host", value: (r) => r.host },
  { title: "Address", value: (r) => r.address },
  { title: "Rule", value: (r) => r.rule },
  { title: "Reason", value: (r) => r.reason, show: (r) => h("span", { class: "sentence" }, r.reason) },
  { title: "Count", value: (r) => r.count, numeric: true },
  { title: "Last", value: (r) => r.last, show: (r) => [`${duration(Date.now() / 1000 - r.last)} ago`, r.count > 1 && h("small", { class: "quiet" }, `first at ${clock(r.since)}`)], numeric: true },
  routerColumn,
];

export default listView({
  title: "Refusals",
  about: "The connections, logins, links, messages and sites that routers have refused. A row stays for ten minutes after its last refusal.",
  type: "refusal",
  empty: "Nothing was refused in the last ten minutes.",
  guide: "stat/refusals",
  sort: "-Count",
  columns: refusalColumns,
  rows: (refusals) => refusals,
});
