import { h } from "../dom.js";
import { Table } from "../table.js";
import { Rates, bytes, duration } from "../words.js";

const ROLES = { normal: "client", "inter-router": "router", edge: "edge router", "route-container": "broker" };
const NAMES = []; // all attributes: an older router would refuse the names that it does not know

const rates = new Rates();
const speed = (n) => (n == null ? "–" : `${bytes(n)}/s`);
const table = new Table([
  { title: "Client", value: (c) => c.container },
  { title: "Kind", value: (c) => ROLES[c.role] ?? c.role },
  { title: "Host", value: (c) => c.host },
  { title: "User", value: (c) => c.user },
  { title: "TLS", value: (c) => (c.isEncrypted ? "yes" : "no") },
  { title: "Links", value: (c) => c.linkCount, numeric: true },
  { title: "From client", value: (c) => c.in, show: (c) => speed(c.in), numeric: true },
  { title: "To client", value: (c) => c.out, show: (c) => [speed(c.out), c.blocked && c.role === "normal" && " (reads too slowly)"], numeric: true },
  { title: "RTT", value: (c) => c.rttMicroseconds, show: (c) => (c.rttMicroseconds == null ? "–" : `${(c.rttMicroseconds / 1000).toFixed(1)} ms`), numeric: true },
  { title: "Bottleneck", value: (c) => c.bottleneck },
  { title: "Connected for", value: (c) => c.uptimeSeconds, show: (c) => duration(c.uptimeSeconds), numeric: true },
  { title: "Router", value: (c) => c.router.id },
  { title: "", value: () => null, show: (c) => c.role === "normal" && h("button", { class: "small", onclick: c.close }, "Close") },
], "Client");

export default {
  title: "Connections",
  every: 3,

  async load(page) {
    const m = page.management;
    const answers = await m.each(page.routers, (r) => m.query(r, "connection", NAMES));
    rates.look();
    return answers.flatMap(({ router, result }) => (result ?? []).map((c) => {
      const key = `${router.id}/${c.identity}`;
      return {
        ...c, key, router, in: rates.of(`${key} in`, c.bytesIn), out: rates.of(`${key} out`, c.bytesOut), class: c.blocked ? "mild" : null,
        close: () => page.close(router, c.identity, c.container, `The connection of ${c.container} is closed.`),
      };
    }));
  },

  render: (connections, page) => [
    h("h1", {}, "Connections"), table.search(page, "Search connections"), table.render(connections, page),
  ],
};
