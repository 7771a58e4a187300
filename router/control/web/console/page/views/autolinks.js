import { linkTo, listView, routerColumn, stateColumn } from "../parts.js";
import { withholdsCredit } from "../peers.js";
import { oneOf } from "../selection.js";
import { Rates, duration, rate } from "../words.js";

/** @type {Record<string, [import("../types.js").Level, string]>} */
const STATES = { active: ["good", "Active"], failed: ["severe", "Failed"], inactive: ["mild", "No broker"], attaching: ["mild", "Attaching"], idle: ["quiet", "Idle"] };
const rates = new Rates();

export default listView({
  title: "Auto-links",
  about: "An auto-link connects an address to a broker's queue.",
  type: "router.config.autoLink",
  empty: "No auto-links are configured.",
  guide: "brokers",
  sort: "State",
  columns: [
    { title: "Address", value: (l) => l.address, show: (l) => linkTo("addresses", l.address) },
    stateColumn,
    { title: "Direction", value: (l) => ((l.direction ?? l.dir) === "in" ? "from the broker" : "to the broker") },
    { title: "Broker", value: (l) => l.connection || l.containerId },
    { title: "Queue", value: (l) => l.externalAddress || l.address },
    { title: "Messages", value: (l) => l.rate, show: (l) => rate(l.rate), numeric: true },
    { title: "Last error", value: (l) => l.lastError, show: (l) => [l.lastError || "–", l.retrySeconds > 0 && ` (retry in ${duration(l.retrySeconds)})`] },
    routerColumn,
  ],
  async rows(autoLinks, page) {
    const routers = [...new Set(autoLinks.map((l) => l.router))];
    const { entities } = await page.management.everywhere(routers, "router.link", ["identity", "linkDir", "deliveryCount", "zeroCreditSeconds"],
      { where: [oneOf("identity", new Set(autoLinks.map((l) => `${l.linkRef}`)))] });
    const links = new Map(entities.map((l) => [l.key, l]));
    rates.look();
    return autoLinks.map((l) => {
      const link = links.get(`${l.router.id}/${l.linkRef}`);
      const [level, state] = link && withholdsCredit(link) ? ["severe", "Blocked"] : STATES[l.operStatus] ?? ["quiet", l.operStatus];
      return { ...l, level, state, rate: link ? rates.of(link.key, link.deliveryCount) : null };
    });
  },
});
