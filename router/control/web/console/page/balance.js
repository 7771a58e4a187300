// What became of the messages of the mesh, a router or an address, in the words of "sluice stat traffic".

import { h } from "./dom.js";
import { peerName } from "./peers.js";
import { number, rate } from "./words.js";

/** @typedef {import("./types.js").Entity} Entity */
/** @typedef {import("./history.js").History} History */

/** @type {Record<string, {label: string, meaning: string}>} By attribute. Each message counts under one of them. */
const PARTS = {
  accepted: { label: "Accepted", meaning: "A receiver accepted them." },
  presettled: { label: "Pre-settled", meaning: "They were delivered without an outcome." },
  rejected: { label: "Rejected", meaning: "A receiver or a router rejected them." },
  released: { label: "Released", meaning: "They went back to the sender unprocessed, for example because there was no receiver." },
  modified: { label: "Modified", meaning: "They went back to the sender after a failed attempt." },
  expired: { label: "Expired", meaning: "Their time to live ran out." },
  discarded: { label: "Discarded", meaning: "No subscriber or filter wanted them." },
  dropped: { label: "Dropped", meaning: "They were lost, and the sender does not know." },
  underWay: { label: "Under way", meaning: "They have no outcome yet." },
};
export const FAILURES = ["rejected", "released", "modified", "expired", "discarded", "dropped"];
export const OUTCOMES = ["accepted", "presettled", ...FAILURES];
export const BALANCE = [...OUTCOMES, "underWay", "failedAttempts", "lostCopies", "storedFailed"];

/** @type {(figures: Entity, names: string[]) => number} */
export const sumOf = (figures, names) => names.reduce((sum, name) => sum + (figures[name] ?? 0), 0);

/** @type {(history: History, subject: string) => Entity} */
export const outcomeRates = (history, subject) => Object.fromEntries([...OUTCOMES, "failedAttempts"].map((name) => [name, history.rate(subject, name)]));

/**
 * Lists failures, most frequent first: "1,148 rejected, 3 expired". Attempts are named when the outcomes do not
 * account for them, as with redelivery.
 * @param {Entity} figures counts or rates
 * @param {(n: number) => string} format
 */
export function failureText(figures, format) {
  const parts = FAILURES.filter((name) => figures[name]).sort((a, b) => figures[b] - figures[a]).map((name) => `${format(figures[name])} ${name}`);
  if (figures.failedAttempts > 2 * sumOf(figures, FAILURES)) parts.push(`failed attempts: ${format(figures.failedAttempts)}`);
  return parts.join(", ");
}

/** @param {Entity} row of the traffic entity */
export function lastFailure({ lastFailure: outcome, lastFailureUser: user, lastFailureContainer: container, lastError }) {
  const who = peerName({ role: "normal", user, container });
  return `${outcome}${who ? ` by ${who}` : ""}${lastError ? `: ${lastError}` : ""}`;
}

/** @param {Entity} figures counts or rates */
export function balanceBar(figures) {
  const names = Object.keys(PARTS).filter((name) => figures[name] > 0), total = sumOf(figures, names);
  const share = (/** @type {string} */ name) => `${PARTS[name].label} ${number((100 * figures[name]) / total)}%`;
  return h("svg", { class: "bar", viewBox: "0 0 100 1", preserveAspectRatio: "none", role: "img", "aria-label": names.map(share).join(", ") || "No messages" },
    names.map((name, i) => h("rect", { class: name, x: (100 * sumOf(figures, names.slice(0, i))) / total, width: (100 * figures[name]) / total, height: 1 },
      h("title", {}, share(name)))));
}

/**
 * @param {import("./traffic.js").Traffic} traffic
 * @param {string} subject
 * @param {import("./types.js").Content} [more] Shown below the figures.
 */
export function balanceCard({ balances, history, withoutBalance }, subject, more) {
  const all = balances.get(subject), allRates = outcomeRates(history, subject);
  if (!all) return null;
  // Lost copies are shown apart, so that the figures add up to the messages sent.
  /** @type {Entity} */
  const counts = { ...all, dropped: all.dropped - all.lostCopies };
  /** @type {Entity} */
  const rates = { ...allRates, dropped: allRates.dropped && Math.max(0, allRates.dropped - (history.rate(subject, "lostCopies") ?? 0)) };
  return h("section", { class: "card balance" },
    h("h2", {}, "Where messages went"),
    h("div", { class: "bars" },
      h("span", {}, "Now"), balanceBar(rates), h("span", { class: "number" }, rate(rates.accepted == null ? null : sumOf(rates, OUTCOMES))),
      h("span", {}, "Total"), balanceBar(counts), h("span", { class: "number" }, number(sumOf(counts, Object.keys(PARTS))))),
    h("dl", {}, Object.entries(PARTS).map(([name, { label, meaning }]) => h("div", { class: counts[name] ? name : "quiet", title: meaning },
      h("dt", {}, label), h("dd", {}, number(counts[name]), rates[name] > 0 && [" ", h("small", {}, rate(rates[name]))])))),
    all.lostCopies > 0 && h("p", { class: "mild" }, `Lost copies: ${number(all.lostCopies)}. A subscriber has missed a message that counts under another outcome.`),
    all.storedFailed > 0 && h("p", { class: "mild" }, `Failed after storing: ${number(all.storedFailed)}. These jobs count as accepted, but no worker has finished them.`),
    more,
    withoutBalance.length > 0 && h("p", { class: "quiet" }, `Qpid Dispatch does not count outcomes, so messages sent at ${withoutBalance.join(", ")} are missing.`));
}
