import { trafficCharts } from "../chart.js";
import { h } from "../dom.js";
import { missingNote, tiles, trafficFigures } from "../parts.js";
import { betweenRouters } from "../peers.js";
import { clock, duration, many, number } from "../words.js";

/** What can be done about a problem from here, by its kind. */
const remedies = {
  "stuck-receiver": (p, page) => p.affectedType.endsWith(".connection") && h("button", {
    onclick: () => page.close(p.router, p.affected, p.peers?.[0] ?? "this client", "The connection is closed."),
  }, "Close the connection"),
  "lost-router": (p, page) => h("button", {
    onclick: () => page.act(`Stop reporting router ${p.subject} as lost? Do this only if it will not come back.`, "Forget the router", async () => {
      const answers = await page.management.each(page.routers, (r) => page.management.change(r, "DELETE", "problem", p.identity, {}));
      const refused = answers.find(({ error }) => error && error.status !== 404); // some may not have missed it
      if (refused) throw refused.error;
      return `Router ${p.subject} is no longer reported as lost.`;
    }),
  }, "Forget the router"),
};

/** The section of the guide about each kind of problem. */
const sections = {
  "silent-router": "sluicerouterdown",
  "lost-router": "sluicerouterlost",
  "unreachable-site": "sluicesiteunreachable",
  "flapping-connection": "sluiceconnectionflapping",
  "failed-reload": "sluicereloadfailed",
  "outdated-configuration": "sluicemeshconfigoutdated",
  "slow-subscriber": "sluicesubscriberslow",
  "unmatched-topic": "sluicetopicunmatched",
  "no-uplink": "sluicenouplink",
  "wrong-distribution": "subscriptions",
  "no-topic-support": "subscriptions",
  "refused-topic": "subscriptions",
  "subscription-loss": "subscriptions",
  "redelivery-quota": "subscriptions",
  "unsettled-limit": "subscriptions",
  "slow-filters": "subscriptions",
  "wrong-spelling": "subscriptions",
  "filter-mistake": "subscriptions",
  "short-memory": "sluicememoryshort",
  "closed-for-memory": "sluicememoryshort",
  "certificate": "sluicecertificateendssoon",
  "failing-connector": "sluiceconnectorfailing",
  "failing-auto-link": "sluiceautolinkdown",
  "broker-limit": "sluiceconnectorfailing",
  "stuck-receiver": "sluicereceiverstuck",
  "waiting-stream": "waiting-streams",
  "no-receivers": "sluicenoreceiver",
  "full-address": "sluiceaddressfull",
  "crash": "crashes",
  "address-limit": "address-limits",
  "address-drift": "configuration-drift",
  "refused-login": "sluiceloginsrefused",
};

const hasAddress = ["stuck-receiver", "no-receivers", "full-address"];

export default {
  title: "Problems",

  load: async () => ({}), // problems and traffic are polled for every view

  render(_, page) {
    const { traffic } = page, connections = traffic.connections.filter((c) => !betweenRouters(c) || c.dir === "out").length + traffic.unlisted();
    const { value, exact } = traffic.addressCount;
    return [
      h("h1", {}, page.problems.length ? "Problems now" : "Nothing is wrong"),
      h("p", { class: "quiet" }, `${many(page.routers.length, "router")}, ${many(connections, "connection")}`),
      problemList(page.problems, page),
      tiles({ Clients: traffic.clients(), Addresses: exact ? value : `${number(value)}+`, ...trafficFigures(traffic.history, "mesh") }),
      trafficCharts(traffic.history, "mesh"),
      missingNote(traffic.incomplete),
    ];
  },
};

/**
 * @param {import("../types.js").Entity[]} problems
 * @param {import("../types.js").Page} page
 */
export const problemList = (problems, page) => h("ul", { class: "problems" }, problems.map((p) => card(p, page)));

const kindName = (kind) => kind.replaceAll("-", " ").replace(/^./, (c) => c.toUpperCase());

function card(p, page) {
  return h("li", { key: `${p.router.id}/${p.identity}`, class: p.critical ? "severe" : "mild" },
    h("h2", {}, h("span", { class: `pill ${p.critical ? "severe" : "mild"}` }, p.critical ? "Critical" : "Warning"), " ", p.heading ?? kindName(p.kind)),
    p.text && h("p", {}, `${p.text}.`),
    h("p", { class: "quiet" }, p.kind !== "certificate" && p.since && `Since ${clock(p.since)}, for ${duration(Date.now() / 1000 - p.since)}. `,
      p.kind !== "silent-router" && `Router ${p.router.id} reports it.`, p.peers?.length > 1 && ` Affected: ${p.peers.join(", ")}.`),
    p.command && [h("p", {}, `${p.advice}:`), h("p", { class: "command" }, h("code", { tabindex: 0 }, p.command),
      h("button", { class: "small", onclick: (e) => copy(p.command, e.target) }, "Copy"))],
    h("p", { class: "remedies" }, p.subject != null && remedies[p.kind]?.(p, page),
      p.subject != null && hasAddress.includes(p.kind) && h("a", { href: `#/addresses/${encodeURIComponent(p.subject)}` }, `Look at ${p.subject}`),
      sections[p.kind] && h("a", { href: `#/guide/monitoring/${sections[p.kind]}` }, "What to do")));
}

async function copy(text, button) {
  try {
    await navigator.clipboard.writeText(text);
    button.textContent = "Copied";
  } catch {
    getSelection().selectAllChildren(button.parentElement.querySelector("code"));
  }
}
