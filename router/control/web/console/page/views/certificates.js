import { h } from "../dom.js";
import { date, listView, routerColumn, stateColumn } from "../parts.js";
import { duration } from "../words.js";

/** @typedef {import("../types.js").Entity} Entity */

/** @type {Record<string, string>} */
const USAGES = { own: "router", chain: "chain", ca: "trusted CA" };

/**
 * @param {Entity} c
 * @param {Entity[]} problems
 */
function validity(c, problems) {
  const now = Date.now() / 1000, left = c.notAfter - now;
  if (left <= 0) return { level: "severe", state: "Expired" };
  if (c.notBefore > now) return { level: "severe", state: "Not yet valid" };
  // Only the router knows which CAs are in use, and what is renewed automatically.
  /** @param {Entity} p */
  const names = (p) => c.usage === "own" ? p.identity.endsWith(`certificate/${c.sslProfile}`) : p.text.includes(`CA (${c.subject})`);
  const soon = problems.some((p) => p.kind === "certificate" && p.router.id === c.router.id && p.subject === c.sslProfile && names(p));
  return { level: soon ? "mild" : "good", state: `${duration(left)} left` };
}

export default listView({
  title: "Certificates",
  about: "The certificates and CAs that the routers have loaded.",
  type: "certificate",
  empty: "No router has loaded a certificate.",
  guide: "certificates",
  sort: "Expires",
  columns: [
    { title: "Subject", value: (c) => c.subject, show: (c) => h("details", {}, h("summary", {}, c.subject), h("p", {}, c.file), h("p", {}, "SHA-256 ", h("code", {}, c.fingerprint))) },
    stateColumn,
    { title: "Usage", value: (c) => USAGES[c.usage] },
    { title: "Issuer", value: (c) => c.issuer },
    { title: "Hosts", value: (c) => c.hosts.join(", ") || null },
    { title: "Expires", value: (c) => c.notAfter, show: (c) => date(c.notAfter), numeric: true },
    { title: "Profile", value: (c) => c.sslProfile },
    routerColumn,
  ],
  rows: (certificates, page) => certificates.map((c) => ({ ...c, ...validity(c, page.problems) })),
});
