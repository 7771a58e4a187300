// Where a message is. The routers search and check the permission, as for "sluice find".

import { symbol } from "../amqp.js";
import { h } from "../dom.js";
import { linkTo, viewURL } from "../parts.js";
import { duration, many } from "../words.js";

const SOURCE = "_local/$sluice.1/tap";
const CREDIT = 100;
const MAX_FINDINGS = 500;
const MAX_LISTED = 10; // routers that a sentence names

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {{router: string, address: string, topic?: string, state: string, text: string, age_ms?: number}} Finding */
/** @typedef {{router: string, state: string, reason?: string, cut_off?: boolean}} Status */
/**
 * @typedef {object} Search
 * @property {string} id
 * @property {string} typed
 * @property {Finding[]} findings
 * @property {Map<string, Status>} routers
 * @property {"idle" | "running" | "done" | "stopped"} phase
 * @property {string} [error]
 * @property {Entity} [link]
 */

/**
 * @param {string} id
 * @returns {Search}
 */
const idle = (id) => ({ id, typed: id, findings: [], routers: new Map(), phase: "idle" });

let search = idle("");

export default {
  title: "Find",

  /** @param {Entity} page */
  async load(page) {
    if (search.id !== page.argument) start(page, page.argument);
    return {};
  },

  /**
   * @param {object} _
   * @param {Entity} page
   */
  render(_, page) {
    const submit = (/** @type {Event} */ e) => {
      e.preventDefault();
      const id = search.typed.trim();
      if (id === page.argument) start(page, id);
      else location.hash = viewURL("find", id);
      page.draw();
    };
    return [
      h("h1", {}, "Find"),
      h("p", { class: "quiet" }, "Ask every router where a message is. ", linkTo("guide", "commands", "Learn more")),
      h("form", { class: "tap-form", onsubmit: submit },
        h("input", {
          name: "id", value: search.typed, required: true, placeholder: "Message ID", "aria-label": "Message ID",
          autocomplete: "off", autocapitalize: "none", oninput: (/** @type {Entity} */ e) => { search.typed = e.target.value; },
        }),
        h("button", { class: "main" }, "Search")),
      search.phase !== "idle" && results(search),
    ];
  },

  leave() {
    stop();
    search = idle("");
  },
};

/** @param {Search} s */
function results(s) {
  const matches = s.findings.filter((f) => f.state !== "unidentified"), missing = gaps(s);
  const searched = [...s.routers.values()].filter((r) => r.state === "searched").map((r) => r.router).sort();
  const notFound = missing.length > 0
    ? "The message was not found, but the search is incomplete."
    : "No router has this message at an address that you may tap. The message log of its sender's router can say what became of it.";
  return [
    h("div", { class: "tap-status", role: "status" },
      s.error && h("p", { class: "wrong", role: "alert" }, s.error),
      s.phase === "running" && h("p", { class: "quiet" }, "Searching…"),
      searched.length > 0 && h("p", { class: "quiet" }, `Searched ${searched.length > MAX_LISTED ? many(searched.length, "router") : searched.join(", ")}.`),
      s.phase !== "running" && missing.map((text) => h("p", { class: "mild" }, text)),
      s.phase === "done" && matches.length === 0 && h("p", { class: "card empty" }, notFound)),
    h("ol", { class: "tap" }, matches.map(item)),
  ];
}

/**
 * Returns a sentence for each reason why the message may be in a place that the search has not seen.
 * @param {Search} s
 */
function gaps(s) {
  const list = [];
  for (const r of s.routers.values()) {
    if (r.state === "searching") list.push(`Router ${r.router} has not finished its search.`);
    else if (r.state === "incomplete") list.push(`Router ${r.router} was searched only in part: ${r.reason}.`);
    else if (r.state !== "searched") list.push(`Router ${r.router} was not searched: ${r.reason}.`);
    if (r.cut_off) list.push(`Router ${r.router} is not connected to its mesh, so no other router was searched.`);
  }
  for (const f of s.findings) {
    if (f.state === "unidentified") list.push(`At router ${f.router}, address ${f.address}: ${f.text}.`);
  }
  return list;
}

/** @param {Finding} f */
const item = (f) => h("li", { class: "card" },
  h("p", {}, h("strong", {}, f.text.charAt(0).toUpperCase() + f.text.slice(1))),
  h("dl", {},
    h("dt", {}, "Router"), h("dd", {}, linkTo("router", f.router)),
    h("dt", {}, f.topic ? "Subscription" : "Address"), h("dd", {}, linkTo(f.topic ? "subscriptions" : "addresses", f.address)),
    f.topic && [h("dt", {}, "Topic"), h("dd", {}, f.topic)],
    f.age_ms != null && [h("dt", {}, "Age"), h("dd", {}, duration(Math.floor(f.age_ms / 1000)))]));

/**
 * @param {Entity} page
 * @param {string} id
 */
async function start(page, id) {
  stop();
  const s = idle(id);
  search = s;
  if (!id) return;
  s.phase = "running";
  let isDue = false;
  const draw = () => {
    if (!isDue) setTimeout(() => { isDue = false; page.draw(); }, 100);
    isDue = true;
  };
  const end = (/** @type {"done" | "stopped"} */ phase, error = "") => {
    if (s.phase !== "running") return;
    s.phase = phase;
    s.error = error;
    s.link?.close();
    draw();
  };
  const failed = (/** @type {Error} */ err) => end("stopped", `${s.routers.size ? "The search has ended" : "The router refuses the search"}: ${err.message}.`);
  const take = (/** @type {{body: string}} */ { body }) => {
    const { found, routers = [], done } = JSON.parse(body);
    for (const r of routers) s.routers.set(r.router, r);
    if (found && s.findings.length < MAX_FINDINGS) s.findings.push(found);
    else if (found) end("stopped", `The search has ended after ${MAX_FINDINGS} findings.`);
    if (done) end("done");
    draw();
  };
  try {
    const link = await page.management.connection.receive(SOURCE, CREDIT, take, new Map([[symbol("sluice.tap"), JSON.stringify({ find: id })]]));
    s.link = link;
    link.onclose = failed;
    if (link.over) failed(link.over);
    else if (s.phase !== "running") link.close();
  } catch (err) {
    failed(/** @type {Error} */ (err));
  }
}

function stop() {
  if (search.phase !== "running") return;
  search.phase = "stopped";
  search.link?.close();
}
