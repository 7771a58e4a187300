// The policy, vhosts and groups. They come through management with the user's own rights, and hold no credentials.

import { h } from "../dom.js";
import { acrossRouters, linkTo, missingNote, routersColumn } from "../parts.js";
import { MAX_ROWS } from "../selection.js";
import { Table } from "../table.js";
import { configuredBytes } from "../words.js";

/** @typedef {import("../types.js").Column} Column */
/** @typedef {import("../types.js").Entity} Entity */

/** @param {unknown} v a list, or comma-separated text */
const list = (v) => `${v ?? ""}`.split(",").map((s) => s.trim()).filter(Boolean).join(", ");

/** @param {Entity} e */
const sizeLimit = (e) => (e.maxMessageSize ? configuredBytes(e.maxMessageSize) : null);

/** @type {Column[]} */
const policyColumns = [
  { title: "Access rules", value: (p) => (p.enableVhostPolicy ? "enforced" : "not enforced") },
  { title: "Default vhost", value: (p) => p.defaultVhost || null },
  { title: "Max connections", value: (p) => p.maxConnections, numeric: true },
  { title: "Max message size", value: sizeLimit, numeric: true },
];

/** @type {Column[]} */
const vhostColumns = [
  { title: "Vhost", value: (v) => v.hostname },
  { title: "Aliases", value: (v) => list(v.aliases) || null },
  { title: "Tenant", value: (v) => (v.tenant ? "yes" : "no") },
  { title: "Unknown users", value: (v) => (v.allowUnknownUser ? "join $default" : "refused") },
  { title: "Max connections", value: (v) => v.maxConnections, numeric: true },
  { title: "Per user", value: (v) => v.maxConnectionsPerUser, numeric: true },
  { title: "Per host", value: (v) => v.maxConnectionsPerHost, numeric: true },
  { title: "Max message size", value: sizeLimit, numeric: true },
];

/** @param {Entity} group */
const settings = (group) => Object.entries(group).filter(([name]) => /^(allow|max)/.test(name)).map(([name, v]) => `${name}: ${v}`).sort().join(", ");

/** @type {Column[]} */
const groupColumns = [
  { title: "Group", value: (g) => g.group },
  { title: "Vhost", value: (g) => g.hostname },
  { title: "Users", value: (g) => list(g.users) || null },
  { title: "From hosts", value: (g) => list(g.remoteHosts) || "none" },
  { title: "May send to", value: (g) => list(g.targetPattern) || list(g.targets) || "nothing" },
  { title: "May receive from", value: (g) => list(g.sourcePattern) || list(g.sources) || "nothing" },
  { title: "Other settings", value: (g) => settings(g) || null },
];

const [policyTable, vhostTable, groupTable] = [policyColumns, vhostColumns, groupColumns].map((columns) => new Table([...columns, routersColumn], columns[0].title));

/** @type {import("../types.js").View<{policies: Entity[], vhosts: Entity[], groups: Entity[], omitted: number, missing: string[]}>} */
export default {
  title: "Permissions",
  every: 10,

  async load(page) {
    const [policies, vhosts] = await Promise.all(["policy", "vhost"].map((type) => page.management.everywhere(page.routers, type, [], { limit: MAX_ROWS })));
    const groups = vhosts.entities.flatMap(({ hostname, router, groups: all }) => Object.entries(all ?? {}).map(([group, rules]) => ({ ...rules, group, hostname, router })));
    return {
      policies: acrossRouters(policies.entities, policyColumns, page), vhosts: acrossRouters(vhosts.entities, vhostColumns, page), groups: acrossRouters(groups, groupColumns, page),
      omitted: vhosts.omitted, missing: [...new Set([...policies.missing, ...vhosts.missing])],
    };
  },

  render: ({ policies, vhosts, groups, omitted, missing }, page) => [
    h("h1", {}, "Permissions"),
    h("p", { class: "quiet" }, "Where access rules are enforced, users may do only what their group allows. ",
      "From other machines, management is read-only unless the user's group names $management or sets allowManagementChanges. ", linkTo("guide", "access", "Learn more")),
    missingNote(missing),
    h("h2", {}, "Policy"), policyTable.render(policies, page),
    vhosts.length > 0 && [
      h("h2", {}, "Groups"), groupTable.search(page, "Search groups"), groupTable.render(groups, page),
      h("h2", {}, "Vhosts"), vhostTable.render(vhosts, page, omitted),
    ],
  ],
};
