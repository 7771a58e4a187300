import { encodeMessage } from "../amqp.js";
import { balanceBar, balanceCard, failureText } from "../balance.js";
import { trafficCharts } from "../chart.js";
import { disksCard } from "../disks.js";
import { fitted, h } from "../dom.js";
import { loadLinks } from "../links.js";
import { facts, linkTo, missingNote, pill, stateColumn, tiles, trafficFigures } from "../parts.js";
import { oneOf } from "../selection.js";
import { describeAddress } from "../states.js";
import { Table } from "../table.js";
import { BY_STATE, lowerBounds, unusedAddress } from "../traffic.js";
import { namesSubscription, shareOf, topicOf } from "../wildcards.js";
import { Rates, duration, many, number, rate } from "../words.js";
import { linkColumns } from "./links.js";
import { problemList } from "./problems.js";
import { Receiver } from "./receive.js";
import { countOutcomes, describeOutcome } from "./sent.js";
import { subscriptionColumns, subscriptionsOf } from "./subscriptions.js";

const SHOWN = 10; // clients of each kind, until more are asked for
const MAX_PATTERNS = 100; // whose receivers are listed, and likewise topics whose senders are

const linkRates = new Rates();
/** @type {import("../types.js").Column[]} */
export const addressColumns = [
  { title: "Address", order: ["address"], value: (a) => a.name, show: (a) => linkTo("addresses", a.name) },
  stateColumn,
  { title: "Routing", order: ["distribution"], value: routing, show: (a) => [routing(a), a.workQueue && queueSummary(a.workQueue)] },
  { title: "Senders", order: ["senders"], value: (a) => a.senders, numeric: true },
  { title: "Receivers", order: ["receivers"], value: (a) => a.receivers, numeric: true },
  { title: "Sent", order: ["fromClients"], value: (a) => a.sent, show: (a) => rate(a.sent), numeric: true },
  { title: "Delivered", order: ["toClients"], value: (a) => a.delivered, show: delivered, numeric: true },
  { title: "Waiting", order: ["waiting"], value: (a) => a.waiting, show: waiting, numeric: true },
  { title: "Waiting time", order: ["waiting"], value: (a) => a.wait.seconds, show: (a) => a.wait.text, numeric: true },
  { title: "Unsettled", order: ["unsettled"], value: (a) => a.unsettled, numeric: true },
  { title: "Outcomes", order: ["failedAttempts"], value: (a) => a.failed, show: outcomes, numeric: true },
];
const table = new Table(addressColumns, "State");

const clientColumns = linkColumns.filter((c) => c.title !== "Direction");
const clientTable = (columns = clientColumns.filter((c) => c.title !== "Address")) => new Table(columns, "-Seconds waiting", SHOWN);
const senders = clientTable(), receivers = clientTable(), subscribers = clientTable(clientColumns), publishers = clientTable(clientColumns);
const toBrokers = clientTable(), fromBrokers = clientTable();
const subscriptionTable = new Table(subscriptionColumns, "-Waiting");

/** The box for test messages, of the address that is shown. */
let test = {};

export default {
  title: "Addresses",

  focus: ({ argument }) => (argument ? { search: [oneOf("address", [argument])] } : table.selection("traffic", ["address"], BY_STATE)),

  async load(page) {
    const name = page.argument;
    if (!name) return { name };
    // Routers keep nothing of a topic that has only anonymous senders, so an unknown address may be one.
    const mayBeTopic = (page.traffic.addresses.get(name)?.distribution || "topic") === "topic";
    const subscriptions = mayBeTopic ? await subscriptionsOf(page, name) : { rows: [], omitted: 0, missing: [] };
    const others = shareOf(name) == null ? subscriptions.rows : [];
    const sources = others.flatMap((s) => (s.share ? [s.address, `$share/${s.share}/${s.address}`] : s.address));
    const patterns = [...new Set([...sources, ...page.traffic.addresses.get(name)?.patterns ?? []])].filter((p) => p !== name).slice(0, MAX_PATTERNS);
    await page.polled;
    const topics = [...page.traffic.addresses.values()].filter((a) => a.patterns.includes(name)).map((a) => a.name).slice(0, MAX_PATTERNS);
    const [links, feeders] = await Promise.all([loadLinks(page, linkRates, { address: name, patterns, topics }), deadLetterQueues(page, name)]);
    return { name, subscriptions, patterns, links, feeders };
  },

  problems({ name, subscriptions, patterns }, page) {
    if (!name) return [];
    const related = isTopic(page.traffic.addresses.get(name), subscriptions) ? patterns : [];
    return page.problems.filter((p) => p.address === name || p.subject === name || related.includes(p.subject));
  },

  render({ name, links, subscriptions, patterns, feeders }, page) {
    const { addresses, history, incomplete, missing, omitted } = page.traffic;
    if (!name) {
      return [
        h("h1", {}, "Addresses"), h("p", { class: "quiet" }, "Clients send messages to an address, and receive messages from it."),
        missingNote(incomplete), table.search(page, "Search addresses"),
        table.render([...addresses.keys()].sort().map((key) => describeAddress(addresses.get(key), page)), page, omitted),
      ];
    }
    if (test.address !== name) {
      stop();
      test = { address: name, text: "hello", receiver: new Receiver(name) };
    }
    const known = addresses.get(name) ?? unusedAddress(name);
    const topic = isTopic(known, subscriptions);
    const a = topic ? describeTopic(known, subscriptions, patterns, page) : describeAddress(known, page);
    if (feeders.length && a.state === "Idle" && !a.senders && !a.receivers) a.reason = "No dead letters wait, and no reader is attached";
    // The sends and outcomes of a subscription's messages may count only at their topics.
    const ownSends = !(topic && namesSubscription(name)) || Object.values(a.counts ?? {}).some(Boolean);
    const ownDeliveries = !topic || !patterns.length; // a wildcard counts what it gets under its own name
    const side = (sends, broker = false) => links.filter((l) => l.sends === sends && l.broker === broker).sort((x, y) => y.bad - x.bad || Boolean(y.failures) - Boolean(x.failures));
    /** @type {(title: string, list: Table, rows: import("../types.js").Entity[], none: import("../types.js").Content) => unknown[]} */
    const clients = (title, list, rows, none) => [h("h2", {}, `${title} (${rows.length})`),
      rows.length ? list.render(rows, page) : h("p", { class: "quiet" }, missing.length ? "None at the routers that answer." : none)];
    return [
      h("p", { class: "back" }, h("a", { href: "#/addresses" }, "← All addresses")),
      h("div", { class: "heading" }, h("h1", {}, name), pill(a)),
      h("p", { class: "quiet" }, h("span", { class: a.level }, `${a.reason}. `), explain[routing(a)],
        feeders.length > 0 && [" The dead letters of ", addressList(feeders), " arrive here."]),
      missingNote([...new Set([...incomplete, ...topic ? subscriptions.missing : []])]),
      problemList(page.viewProblems, page),
      tiles(lowerBounds({ ...trafficFigures(history, `address/${name}`), ...!ownSends && { Sent: null }, ...!ownDeliveries && { Delivered: null },
        Paused: a.workQueue && !a.pausedUnknown && a.paused,
        "Oldest job": a.waiting + a.unsettled > 0 && a.oldestJobSeconds != null && duration(a.oldestJobSeconds),
        "Dead letters": a.deadLetters > 0 && a.deadLetters,
        Subscriptions: topic && subscriptions.rows.length + subscriptions.omitted }, page.traffic)),
      disksCard(a),
      a.workQueue && workQueueCard(a),
      ownSends && balanceCard(page.traffic, `address/${name}`, attempts(a)),
      trafficCharts(history, `address/${name}`, ownDeliveries),
      clients("Senders", topic && namesSubscription(name) ? publishers : senders, side(true), withoutSenders(a, feeders)),
      clients("Receivers", ownDeliveries ? receivers : subscribers, side(false), topic ? "No receiver is connected to a matching subscription." : "Nobody receives from this address."),
      links.some((l) => l.broker) && [clients("To brokers", toBrokers, side(false, true), "No links."), clients("From brokers", fromBrokers, side(true, true), "No links.")],
      topic && subscriptions.rows.length > 0 && [h("h2", {}, "Matching subscriptions"), subscriptionTable.render(subscriptions.rows, page, subscriptions.omitted)],
      testBox(page, a),
    ];
  },

  leave: () => stop(),
};

/**
 * Returns the prefixes and patterns of the queues whose dead letters go to an address.
 * @param {import("../types.js").Page} page
 * @param {string} name
 * @returns {Promise<string[]>}
 */
async function deadLetterQueues({ management, routers }, name) {
  const { entities } = await management.everywhere(routers, "router.config.address", ["identity", "prefix", "pattern", "deadLetterAddress"],
    { where: [oneOf("deadLetterAddress", [name])] });
  return [...new Set(entities.filter((rule) => rule.deadLetterAddress === name).map((rule) => rule.pattern || rule.prefix))].sort();
}

/** @param {string[]} names */
const addressList = (names) => [names.slice(0, SHOWN).map((name, i) => [i > 0 && ", ", linkTo("addresses", name)]),
  names.length > SHOWN && ` and ${number(names.length - SHOWN)} more`];

/**
 * Says where the messages of an address come from, although no link sends to it.
 * @param {import("../types.js").Entity} a
 * @param {string[]} feeders the queues whose dead letters it gets
 */
function withoutSenders(a, feeders) {
  if (feeders.length) return "No client is attached. The routers send the dead letters.";
  const subscribes = a.distribution === "topic" ? namesSubscription(a.name) : shareOf(a.name) != null;
  if (subscribes) return ["Its messages come from the publishers of ", fitted(topicOf(a.name)), "."];
  if (a.sent || a.failed) return "Messages come from anonymous or short-lived senders.";
  return a.waiting || a.unsettled ? "The senders of its messages are anonymous, or have left." : "Nobody sends to this address.";
}

/** @param {import("../types.js").Entity} a What a wildcard subscriber gets counts under its pattern. */
function delivered(a) {
  if (!a.patterns.length) return rate(a.delivered);
  return [a.delivered > 0 && rate(a.delivered), h("small", { class: "quiet" }, a.delivered ? "and to wildcards" : "to wildcards")];
}

/** @param {import("../types.js").Entity} a */
function waiting(a) {
  return [number(a.waiting), a.paused > 0 && !a.pausedUnknown && h("small", {}, `${number(a.paused)} paused`)];
}

/** @param {number} seconds A setting, which must not be rounded. */
const period = (seconds) => (seconds % 3600 === 0 && seconds < 172800) || (seconds % 60 === 0 && seconds < 3600) ? duration(seconds) : many(seconds, "second");

/** @param {import("../types.js").Entity} queue the attribute workQueueSettings */
const retryPeriod = (queue) => period(queue.retrySeconds || 300);

/** @param {import("../types.js").Entity} queue Without either setting, a queue never stops retrying a job that nobody would resend. */
const limitsRetries = (queue) => Boolean(queue.retrySeconds || queue.deadLetterAddress);

/** @param {import("../types.js").Entity} queue */
function queueSummary(queue) {
  const retries = [`retries for ${retryPeriod(queue)}`, queue.deadLetterAddress && [", dead letters to ", linkTo("addresses", queue.deadLetterAddress)]];
  const parts = [
    queue.singleActive && "single active", queue.messageGroups && "message groups", queue.acceptWhen !== "done" && `accepted when ${queue.acceptWhen}`,
    limitsRetries(queue) && retries,
  ].filter(Boolean);
  return parts.length > 0 && h("small", { class: "quiet" }, parts.map((part, i) => [i > 0 && ", ", part]));
}

/** @param {import("../types.js").Entity} a */
function workQueueCard({ workQueue: queue, distribution }) {
  const worker = queue.singleActive ? "a single active worker" : `the ${distribution === "closest" ? "nearest" : "least busy"} worker`;
  const retries = `for ${retryPeriod(queue)}`;
  const byDefault = queue.acceptWhen === "stored" ? "without a limit" : `${retries}, or without a limit if nobody would resend the job`;
  return facts("Work queue", {
    "Jobs go to": queue.messageGroups ? `${worker}, one of each message group at a time` : worker,
    "A job is accepted": queue.acceptWhen === "queued" ? "when it is queued, unless it is durable" : `when it is ${queue.acceptWhen}`,
    "Retries": limitsRetries(queue) ? retries : byDefault,
    "Worker timeout": queue.unsettledTimeoutSeconds ? period(queue.unsettledTimeoutSeconds) : "none",
    "Dead-letter address": queue.deadLetterAddress ? linkTo("addresses", queue.deadLetterAddress) : "none",
  });
}

/** @param {import("../types.js").Entity} a */
function outcomes(a) {
  const failures = a.failed > 0 && h("small", { class: a.level }, failureText(a.rates, rate));
  return a.counts ? [balanceBar(a.counts), failures] : failures || "–";
}

/** @param {import("../types.js").Entity} a */
function attempts({ counts, lastFailure }) {
  return lastFailure && h("p", { class: "attempts" }, counts.failedAttempts > 0 && `${many(counts.failedAttempts, "failed attempt")}. `, `Last failure: ${lastFailure}`);
}

/**
 * @param {import("../types.js").Entity | undefined} known
 * @param {{rows: unknown[]}} subscriptions those that match the address
 */
const isTopic = (known, subscriptions) => (known?.distribution ? known.distribution === "topic" : subscriptions.rows.length > 0);

/** A topic is in the state of its worst subscription. */
function describeTopic(known, { rows, missing }, patterns, page) {
  const topic = describeAddress({ ...known, distribution: "topic", receivers: known.receivers + rows.length }, page);
  const reported = (kind) => page.reports.some((p) => p.kind === kind && (p.subject === known.name || patterns.includes(p.subject)));
  if (topic.level === "severe") return topic;
  if (reported("stuck-receiver")) return { ...topic, level: "severe", state: "Stuck", reason: "A subscriber is not taking or settling messages" };
  if (reported("slow-subscriber")) return { ...topic, level: "mild", state: "Slow subscriber", reason: "A subscriber sets the pace for the others" };
  if (topic.state === "Flowing" && !topic.receivers && !missing.length) return { ...topic, level: "mild", state: "No subscriber", reason: "Messages are sent, but no subscription matches" };
  return topic;
}

const explain = {
  balanced: "Each message goes to one receiver: the least busy.",
  closest: "Each message goes to one receiver: the nearest.",
  "work queue": "The router keeps each job until a worker has processed it.",
  multicast: "Each message goes to all receivers.",
  topic: "Each message goes to all matching subscriptions.",
  broker: "A broker is attached to this address.",
  "link route": "Links are passed through to a broker.",
  reply: "This dynamic address ends with its receiver.",
};

/** @param {import("../types.js").Entity} a */
function routing(a) {
  if (a.linkRouted) return "link route";
  if (a.workQueue) return "work queue";
  if (a.brokerSenders || a.brokerReceivers) return "broker";
  return a.dynamic ? "reply" : a.distribution;
}

function testBox(page, a) {
  return h("section", { class: "test", key: "test" }, h("h2", {}, "Try it"),
    h("form", { onsubmit: (e) => { e.preventDefault(); send(page); } },
      h("label", {}, "Message", h("input", { name: "text", value: test.text, autocomplete: "off", oninput: (e) => { test.text = e.target.value; } })),
      h("button", { class: "main" }, "Send"),
      h("span", { role: "status" }, test.sent),
      test.link?.waiting > 0 && h("button", { type: "button", onclick: () => { test.link.cancel(); page.draw(); } }, "Give up")),
    test.receiver.render(page, a));
}

async function send(page) {
  const t = test;
  const tell = (text) => { t.sent = text; page.draw(); };
  let late;
  try {
    t.link ??= await page.management.connection.sender(t.address);
    t.link.onclose = () => { t.link = null; };
    const before = await countOutcomes(page, t.address), begun = performance.now();
    if (!t.link) {
      tell("The message was not sent, because its link has closed.");
      return;
    }
    late = setTimeout(() => tell(t.link?.waiting ? "The message waits: no receiver is ready for it." : "The message has been sent, and waits for its outcome."), 700);
    const outcome = await t.link.send(encodeMessage({ properties: { to: t.address }, body: t.text }));
    const took = performance.now() - begun;
    clearTimeout(late);
    tell(await describeOutcome(page, t.address, outcome, before, took));
  } catch (err) {
    tell(`The message has no outcome: ${err.message}.`);
  } finally {
    clearTimeout(late);
  }
}

function stop() {
  test.receiver?.leave();
  test.link?.close();
  test.link = null;
}
