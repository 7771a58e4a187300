// The page of one connection: #/connection/ROUTER/IDENTITY.

import { chart } from "../chart.js";
import { h } from "../dom.js";
import { loadLinks } from "../links.js";
import { byteRate, date, facts, linkTo, tiles } from "../parts.js";
import { betweenRouters, peerKind, peerName, userOf } from "../peers.js";
import { oneOf } from "../selection.js";
import { Table } from "../table.js";
import { Rates, bytes, duration } from "../words.js";
import { connectionRows, rtt } from "./connections.js";
import { linkColumns } from "./links.js";
import { problemList } from "./problems.js";

/** @typedef {import("../types.js").Entity} Entity */

const rates = new Rates();
const table = new Table(linkColumns.filter((c) => c.title !== "Client" && c.title !== "Router"), "-Seconds waiting");

/** @type {import("../types.js").View<{found?: Entity, unreachable: boolean, links: Entity[]}>} */
export default {
  title: "Connection",
  parent: "connections",

  async load(page) {
    const key = page.argument, routers = page.routers.filter((r) => r.id === key.slice(0, key.lastIndexOf("/")));
    const where = [oneOf("identity", [key.slice(key.lastIndexOf("/") + 1)])];
    const [{ entities, missing }, links] = await Promise.all([
      page.management.everywhere(routers, "connection", [], { where }), loadLinks(page, rates, { routers, connection: key })]);
    return { found: entities.find((c) => c.key === key), unreachable: !routers.length || missing.length > 0, links };
  },

  problems: (_, page) => page.problems.filter((p) => p.connection === page.argument),

  render({ found, unreachable, links }, page) {
    const back = h("p", { class: "back" }, linkTo("connections", "", "← All connections"));
    if (!found) return [back, h("h1", {}, "Connection"), h("p", { class: "card empty" }, unreachable ? "Its router cannot be reached." : "This connection has closed.")];
    const [c] = connectionRows([found], page), { history } = page.traffic, subject = `connection/${c.key}`;
    return [
      back,
      h("div", { class: "heading" }, h("h1", {}, peerName(c)), c.role === "normal" && h("button", { onclick: c.close }, "Close")),
      tiles({ Links: c.linkCount, "From peer": byteRate(c.in), "To peer": byteRate(c.out), RTT: rtt(c), "Connected for": duration(c.uptimeSeconds) }),
      problemList(page.viewProblems, page),
      c.bytesIn != null && chart("Throughput", byteRate, { "From peer": history.rates(subject, "bytesIn"), "To peer": history.rates(subject, "bytesOut") }),
      h("div", { class: "pair" },
        facts("Connection", {
          Peer: betweenRouters(c) ? linkTo("router", c.container, peerKind(c)) : peerKind(c), Router: linkTo("router", c.router.id),
          [c.dir === "in" ? "Accepted from" : "Connected to"]: c.host, Product: [c.properties?.product, c.properties?.version].filter(Boolean).join(" "),
          "Container ID": c.container,
          Transferred: c.bytesIn != null && `${bytes(c.bytesIn)} in, ${bytes(c.bytesOut)} out`, Bottleneck: c.bottleneck,
        }),
        facts("Security", {
          User: userOf(c), SASL: c.sasl ?? "none", Tenant: c.tenant, TLS: c.isEncrypted ? `${c.sslProto}, ${c.sslCipher}` : "no",
          "Peer certificate": c.peerSubject, Expires: c.peerNotAfter && date(c.peerNotAfter),
        })),
      h("h2", {}, "Links"), table.render(links, page),
    ];
  },
};
