import { listView, routerColumn, stateColumn } from "../parts.js";

/** @param {import("../types.js").Entity} route */
function status({ operStatus, via }) {
  if (operStatus === "active") return { level: "good", state: "Active" };
  return via ? { level: "quiet", state: `Via ${via}` } : { level: "mild", state: "No broker" };
}

export default listView({
  title: "Link routes",
  about: "A link route passes a client's link through to a broker.",
  type: "router.config.linkRoute",
  empty: "No link routes are configured.",
  guide: "brokers",
  sort: "State",
  columns: [
    { title: "Addresses", value: (r) => r.pattern || r.prefix },
    { title: "Match", value: (r) => (r.pattern ? "pattern" : "prefix") },
    stateColumn,
    { title: "Direction", value: (r) => ((r.direction ?? r.dir) === "in" ? "to the broker" : "from the broker") },
    { title: "Broker", value: (r) => r.connection || r.containerId },
    { title: "Name", value: (r) => r.name },
    routerColumn,
  ],
  rows: (routes) => routes.map((r) => ({ ...r, ...status(r) })),
});
