// Where a message would go. The first router leads the walk through the mesh; this view only carries its questions.

import { binary, double, encodeMessage, long } from "../amqp.js";
import { h } from "../dom.js";
import { drawMap } from "../map/draw.js";
import { Graph, loadMesh } from "../map/graph.js";
import { linkTo } from "../parts.js";

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {import("../types.js").Page} Page */
/** @typedef {import("../map/graph.js").Answer} Answer */

/** @type {Record<string, string>} */
const levels = { delivered: "good", waits: "mild", unknown: "mild", discarded: "mild", released: "severe", refused: "severe", none: "quiet", skipped: "quiet" };
/** @type {Record<string, string>} A trace cannot know whether the message would be accepted. */
const words = { none: "no receiver", delivered: "reachable" };

/** @type {Record<string, string>} What the form has. */
const fields = { address: "", router: "", subject: "", user: "", properties: "" };
/** @type {{argument?: string, busy?: boolean, error?: string, result?: Entity}} */
let state = {};

/** @type {Record<string, (text: string) => unknown>} Each returns undefined for a text that is not of its type. */
const types = {
  string: (text) => text,
  boolean: (text) => (["true", "false"].includes(text) ? text === "true" : undefined),
  int: (text) => (/^-?\d+$/.test(text) && (Number(text) | 0) === Number(text) ? Number(text) : undefined),
  long: (text) => (/^-?\d+$/.test(text) && BigInt.asIntN(64, BigInt(text)) === BigInt(text) ? long(BigInt(text)) : undefined),
  double: (text) => (text.trim() && !Number.isNaN(Number(text)) ? double(Number(text)) : undefined),
};

/** @param {string} lines NAME=VALUE or NAME:TYPE=VALUE each */
function parseProperties(lines) {
  return Object.fromEntries(lines.split("\n").filter((line) => line.trim()).map((line) => {
    const [, name, type = "string", text] = /^([^=]+?)(?::(\w+))?=(.*)$/.exec(line) ?? [];
    const value = name && Object.hasOwn(types, type) ? types[type](text) : undefined;
    if (value === undefined) throw new Error(`The property "${line}" is not valid. Use NAME=VALUE, or NAME:TYPE=VALUE with one of the types ${Object.keys(types).join(", ")}.`);
    return [name, value];
  }));
}

/** @param {Page} page */
async function trace({ management, routers }) {
  const ask = (/** @type {Entity} */ router, /** @type {Entity} */ body) => management.request(router, { operation: "GET-TRACE", type: "org.amqp.management" }, body);
  const first = routers.find((r) => r.id === fields.router) ?? routers[0];
  const message = encodeMessage({ properties: { subject: fields.subject || null }, application: parseProperties(fields.properties), body: "" });
  let round = await ask(first, { address: fields.address, message: binary(message), user: fields.user, vhost: location.hostname }).catch((err) => {
    throw err.status === 501 ? new Error(`Router ${first.id} does not support trace. Start at a sluice router.`) : err; // Qpid Dispatch
  });
  while (!round.result) {
    const answers = await Promise.all(round.questions.map((/** @type {Entity} */ q) => ask({ id: q.router, edge: q.edge }, { question: q.question })
      .then((answer) => ({ answer }), (err) => ({ failure: err.message, status: err.status ?? 0 }))));
    round = await ask(first, { state: round.state, answers });
  }
  return JSON.parse(round.result);
}

/** @param {Page} page */
async function start(page) {
  const mine = { argument: page.argument, busy: true, error: "", result: undefined };
  state = mine;
  page.draw();
  try {
    mine.result = await trace(page);
  } catch (err) {
    mine.error = /** @type {Error} */ (err).message;
  }
  mine.busy = false;
  page.draw();
}

/** @param {Page} page */
function form(page) {
  const oninput = (/** @type {Entity} */ e) => { fields[e.target.name] = e.target.value; };
  const input = (/** @type {string} */ name, more = {}) => h("input", { name, value: fields[name], oninput, autocapitalize: "none", spellcheck: "false", ...more });
  return h("form", { class: "trace-form", key: `form ${page.argument}`, onsubmit: (/** @type {Event} */ e) => { e.preventDefault(); start(page); } },
    h("label", { class: "wide" }, "Address", input("address", { required: true })),
    h("label", {}, "Sender's router", h("select", { name: "router", oninput },
      page.routers.map((r) => h("option", { key: r.id, value: r.id, selected: r.id === fields.router }, r.id)))),
    h("label", {}, "Sender's user", input("user", { placeholder: "any" })),
    h("label", { class: "wide" }, "Properties, one per line", h("textarea", { name: "properties", rows: 1, oninput, placeholder: "celsius:double=34.5" }, fields.properties)),
    h("label", {}, "Subject", input("subject")),
    h("button", { class: "main", disabled: state.busy }, "Show path"));
}

/**
 * Marks the routers, brokers and connections that the message can pass.
 * @param {Entity} graph
 * @param {Entity} step
 * @param {string} [previous] the last router
 */
function markPath(graph, step, previous) {
  const isRouter = step.kind.endsWith("router");
  if (previous && ["none", "skipped"].includes(step.status)) return;
  if ((isRouter || step.kind === "broker") && graph.nodes.has(step.name)) {
    const mark = step.status === "delivered" ? "on-path" : "on-path mild";
    const edge = [...graph.edges.values()].find((e) => (e.a.id === previous && e.b.id === step.name) || (e.b.id === previous && e.a.id === step.name));
    for (const part of [graph.nodes.get(step.name), edge]) if (part && !part.mark.endsWith("mild")) part.mark = mark;
    if (edge) edge[edge.a.id === previous ? "forward" : "backward"] = 1;
    if (edge && step.rttMs) edge.label = `${step.rttMs} ms`;
  }
  for (const below of step.steps ?? []) markPath(graph, below, isRouter ? step.name : previous);
}

/**
 * @param {Answer[]} answers
 * @param {Entity} path
 * @param {Page} page
 */
function map(answers, path, page) {
  const graph = new Graph(answers, page);
  for (const part of [...graph.nodes.values(), ...graph.edges.values()]) Object.assign(part, { mark: "off-path", label: "", forward: 0, backward: 0 });
  markPath(graph, path);
  return graph.nodes.size > 1 && drawMap(graph);
}

/**
 * @param {Entity} step
 * @returns {Element}
 */
function item({ kind, name, detail, status, reason, steps = [] }) {
  const end = reason || steps.length === 0;
  return h("li", {},
    h("div", { class: status === "skipped" ? "quiet" : null },
      kind !== "omitted" && `${kind} `, h("strong", {}, kind.endsWith("router") ? linkTo("router", name) : kind === "address" ? linkTo("addresses", name) : name), " ",
      detail && h("span", { class: "quiet" }, `${detail} `),
      end && h("span", { class: `pill ${levels[status]}` }, words[status] ?? status),
      reason && h("span", { class: levels[status] }, ` ${reason}`)),
    steps.length > 0 && h("ul", {}, steps.map(item)));
}

/** @type {import("../types.js").View<Answer[]>} */
export default {
  title: "Trace",
  every: 5,

  load(page) {
    if (page.argument !== state.argument) { // #/trace/ADDRESS
      state = { argument: page.argument };
      fields.address = page.argument;
      if (page.argument) start(page);
    }
    return loadMesh(page);
  },

  render(answers, page) {
    const { busy, error, result } = state;
    return [
      h("h1", {}, "Trace"),
      h("p", { class: "quiet" }, "Shows where a message would go, without sending it."),
      form(page),
      h("div", { class: "trace-result", role: "status" },
        busy && h("p", { class: "quiet" }, "Asking the routers…"),
        error ? h("p", { class: "wrong" }, error) : null,
        result && h("p", { class: levels[result.result] }, h("strong", {}, result.summary)),
        result?.notes?.map((/** @type {string} */ note) => h("p", { class: "mild" }, `Incomplete: ${note}.`))),
      result && [h("ul", { class: "trace-tree card" }, item(result.path)), map(answers, result.path, page)],
    ];
  },
};
