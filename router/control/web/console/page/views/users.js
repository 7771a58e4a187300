import { h } from "../dom.js";
import { rateLimitedLinks } from "../links.js";
import { linkTo, listView } from "../parts.js";
import { peerKind, userOf } from "../peers.js";
import { many } from "../words.js";

/** @param {Set<string>} set */
const listed = (set) => [...set].sort().join(", ");

export default listView({
  title: "Users",
  about: "The users whose clients are connected now.",
  type: "connection",
  empty: "No clients are connected.",
  guide: "access",
  sort: "User",
  columns: [
    { title: "User", value: (u) => u.key, show: (u) => linkTo("connections", u.key) },
    { title: "Authentication", value: (u) => listed(u.mechanisms) },
    { title: "Connections", value: (u) => u.connections, numeric: true },
    { title: "Without TLS", value: (u) => u.plain, numeric: true },
    { title: "Routers", value: (u) => listed(u.routers) },
    { title: "Rate limit", value: (u) => u.slowed, show: (u) => (u.slowed ? h("span", { class: "mild" }, `slows ${many(u.slowed, "sender")}`) : "–"), numeric: true },
  ],
  async rows(connections, page) {
    /** @type {Map<string, import("../types.js").Entity>} */
    const users = new Map();
    for (const c of connections) {
      if (peerKind(c) !== "client") continue;
      const key = userOf(c), user = users.get(key) ?? { key, connections: 0, plain: 0, slowed: 0, mechanisms: new Set(), routers: new Set() };
      users.set(key, user);
      user.connections++;
      user.plain += Number(!c.isEncrypted);
      user.mechanisms.add(c.sasl ?? "none");
      user.routers.add(c.router.id);
    }
    for (const { client } of await rateLimitedLinks(page, page.routers)) {
      const user = users.get(userOf(client));
      if (user) Object.assign(user, { slowed: user.slowed + 1, class: "row-mild" });
    }
    return [...users.values()];
  },
});
