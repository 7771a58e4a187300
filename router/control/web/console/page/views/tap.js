// Live messages of an address. The router checks the permission, as for "sluice tap".

import { symbol } from "../amqp.js";
import { fitted, h, shortened } from "../dom.js";
import { fields, readMessage } from "../message.js";
import { linkTo } from "../parts.js";
import { fullName } from "../peers.js";
import { bytes, many, number } from "../words.js";

const SOURCE = "_local/$sluice.1/tap";
const RATE = 20; // messages a second
const KEPT = 100; // messages that are shown
/** @type {Record<string, string>} */
const LEVELS = { accepted: "good", presettled: "good", rejected: "severe", dropped: "severe", aborted: "severe" };

/** @typedef {import("../types.js").Entity} Entity */

/** @param {string} address */
const idle = (address) => ({ address, typed: address, messages: [], routers: new Map(), shown: 0, skipped: 0 });

/** @type {Entity} */
let tap = idle("");

export default {
  title: "Tap",

  /** @param {Entity} page */
  async load(page) {
    if (tap.argument !== page.argument) tap = { ...idle(page.argument), argument: page.argument };
    return {};
  },

  /**
   * @param {object} _
   * @param {Entity} page
   */
  render(_, page) {
    const t = tap;
    return [
      h("h1", {}, "Tap"),
      h("p", { class: "quiet" }, "Watch the messages of an address anywhere in the mesh, without taking them. ", linkTo("guide", "commands", "Learn more")),
      h("form", { class: "tap-form", onsubmit: (/** @type {Event} */ e) => { e.preventDefault(); if (t.running) stopTap(); else startTap(page, tap.typed.trim(), page.argument); page.draw(); } },
        h("input", {
          name: "address", value: t.typed, required: true, disabled: Boolean(t.running), placeholder: "orders or sensors/#", "aria-label": "Address or pattern",
          autocomplete: "off", autocapitalize: "none", oninput: (/** @type {Entity} */ e) => { tap.typed = e.target.value; },
        }),
        h("button", { class: "main" }, t.running ? "Stop" : "Start")),
      tapResults(),
    ];
  },

  leave: () => stopTap(),
};

/** Shows the state and the messages of the tap. */
export function tapResults() {
  const t = tap, routers = [...t.routers.values()];
  const tapped = routers.filter((r) => r.state === "tapped");
  return [
    h("div", { class: "tap-status" },
      t.error && h("p", { class: "wrong", role: "alert" }, t.error),
      tapped.length > 0 && h("p", { class: "quiet" },
        `${t.running ? "Tapping" : "Tapped"} ${shortened(t.address)} at ${tapped.length > 8 ? many(tapped.length, "router") : tapped.map((r) => r.router).sort().join(", ")}. `,
        `${number(t.shown)} shown, ${number(t.skipped)} skipped.`),
      routers.filter((r) => r.state !== "tapped").map((r) => h("p", { class: "mild" }, `Router ${r.router} is not tapped, and routers behind it may be missing: ${r.reason}.`)),
      routers.some((r) => r.link_routes) && h("p", { class: "mild" }, "A link route may apply here, and link-routed messages are not shown."),
      t.running && !t.messages.length && h("p", { class: "card empty" }, "Waiting for messages…")),
    h("ol", { class: "tap" }, t.messages.map(item)),
  ];
}

export const isTapping = () => Boolean(tap.running);

/** @param {Entity} p */
const party = (p) => (p.container || p.link ? `${fullName({ host: "", ...p, role: "normal" })} at ${p.router}` : `a client behind ${p.router}`);

/** @param {Entity} m */
function item(m) {
  const receivers = m.receivers ?? [], more = (m.copies ?? 0) - receivers.length;
  const latency = m.latency_us == null ? "" : ` · ${m.latency_us < 1000 ? `${m.latency_us} µs` : `${number(Math.round(m.latency_us / 1000))} ms`}`;
  const facts = [
    ["Sender", party(m.sender) + (m.exchange ? ", through an exchange" : "")],
    [receivers.length > 1 ? "Receivers" : "Receiver", (receivers.map(party).join(", ") || "none") + (more > 0 ? ` and ${number(more)} more` : "")],
    ...m.error ? [["Error", m.error]] : [],
  ];
  const outcome = m.counted_as ?? m.outcome;
  return h("li", { key: m.key, class: "card" },
    h("p", {}, h("strong", {}, fitted(m.address)), h("span", { class: `pill ${LEVELS[outcome] ?? "mild"}` }, outcome),
      h("span", { class: "quiet" }, `${new Date(m.time).toLocaleTimeString("en-GB")}${latency} · ${bytes(m.size)}`)),
    fields([...facts, ...m.failure], m.headers),
    h("pre", {}, m.undecoded && h("span", { class: "quiet" }, "[AMQP encoding] "), m.body, m.truncated && h("span", { class: "quiet" }, " [truncated]")));
}

/** @param {string} excerpt an AMQP message in base64 */
const decode = (excerpt = "") => readMessage(Uint8Array.from(atob(excerpt), (c) => c.charCodeAt(0)));

/**
 * @param {Entity} page
 * @param {string} address
 * @param {string} [argument] that of the Tap page, if the tap belongs to it
 */
export async function startTap(page, address, argument) {
  /** @type {Entity} */
  const t = { ...idle(address), argument, running: true };
  tap = t;
  const draw = () => { t.soon ??= setTimeout(() => { t.soon = null; page.draw(); }, 200); };
  const ended = (/** @type {Error} */ err) => {
    if (t.running) t.error = `${t.routers.size ? "The tap has ended" : "The router refuses the tap"}: ${err.message}.`;
    t.running = false;
    draw();
  };
  const take = (/** @type {{body: string}} */ { body }) => {
    const { message, skipped = 0, routers = [] } = JSON.parse(body);
    t.skipped += skipped;
    for (const r of routers) t.routers.set(r.router, r);
    if (message) t.messages = [{ ...message, ...decode(message.excerpt), key: ++t.shown }, ...t.messages.slice(0, KEPT - 1)];
    draw();
  };
  try {
    const request = new Map([[symbol("sluice.tap"), JSON.stringify({ address: t.address, rate: RATE })]]);
    t.link = await page.management.connection.receive(SOURCE, KEPT, take, request);
    t.link.onclose = ended;
    if (t.link.over) ended(t.link.over);
    else if (!t.running) t.link.close();
  } catch (err) {
    ended(/** @type {Error} */ (err));
  }
}

export function stopTap() {
  if (tap.running) tap.link?.close();
  tap.running = false;
}
