// What happened to a test message. A router accepts a message that it has only queued, discarded or turned into a dead letter, so
// the outcome alone does not say. The routers' counts for the address, before and after, tell the rest.

import { oneOf } from "../selection.js";
import { sumOf } from "../balance.js";
import { subscriptionsOf } from "./subscriptions.js";

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {import("../types.js").Page} Page */

const COUNTS = ["accepted", "presettled", "discarded", "deadLetters"];

/**
 * Returns the sums over all routers, with the distribution and the work queue's settings at the page's router. The attribute
 * "complete" is false if some router has not answered.
 * @param {Page} page
 * @param {string} address
 * @returns {Promise<Entity>}
 */
export async function countOutcomes({ management: m, routers }, address) {
  const { entities, missing } = await m.everywhere(routers, "traffic", ["address", "distribution", "workQueueSettings", ...COUNTS], { where: [oneOf("address", [address])] });
  const sums = COUNTS.map((name) => [name, entities.reduce((sum, row) => sum + (row[name] ?? 0), 0)]);
  const failed = await m.each(routers.filter((r) => missing.includes(r.id)), (r) => m.supports(r, "traffic"));
  const complete = failed.every(({ result, error }) => !result && !error); // Qpid Dispatch has no such counts
  return { ...entities.find((row) => row.router.id === m.self), ...Object.fromEntries(sums), complete };
}

/**
 * @param {Page} page
 * @param {string} address
 * @param {{outcome: string, reason?: string}} result
 * @param {Entity} before the result of countOutcomes before the message was sent
 * @param {number} took milliseconds
 */
export async function describeOutcome(page, address, { outcome, reason }, before, took) {
  if (outcome === "rejected") return `The message was rejected${reason ? `: ${reason}` : ""}.`;
  if (outcome === "released") return "The message came back: no receiver has processed it.";
  if (outcome === "modified") return "The message came back: its receiver has failed.";

  const accepted = `The message was accepted after ${Math.max(1, Math.round(took))} ms.`;
  return explainAcceptance(page, address, before, accepted).catch(() => `${accepted} ${UNKNOWN}`);
}

const UNKNOWN = "Not all routers answer, so this page cannot check what became of it.";

/**
 * @param {Page} page
 * @param {string} address
 * @param {Entity} before
 * @param {string} accepted the sentence that states the outcome
 */
async function explainAcceptance(page, address, before, accepted) {
  const after = await countOutcomes(page, address), queue = after.workQueueSettings;
  if (queue?.acceptWhen === "stored") return "Stored: the router has the message on its disk, and has not waited for a worker.";
  if (queue?.acceptWhen === "queued") return "Queued: the router has accepted the message without waiting for a worker.";
  if (!before.complete || !after.complete) return `${accepted} ${UNKNOWN}`; // the sums may be those of different routers
  const risen = Object.fromEntries(COUNTS.map((name) => [name, Math.max(0, after[name] - before[name])]));
  const alone = sumOf(risen, ["accepted", "presettled"]) === 0; // otherwise the counts may be those of other senders' messages
  if (risen.deadLetters && queue) {
    return alone ? `Dead letter: the job has failed, and a reader of ${queue.deadLetterAddress} has accepted it.` : `${accepted} Meanwhile jobs have become dead letters, and it may be one of them.`;
  }
  if (risen.discarded) {
    return alone ? "Discarded: no subscriber or filter wants the message." : `${accepted} Meanwhile messages were discarded, and it may be one of them.`;
  }
  const absent = after.distribution === "topic" && (await subscriptionsOf(page, address)).rows.find((s) => !s.receiverCount && s.waitingCount);
  return absent ? `${accepted} The subscription ${absent.share} has no worker, so its messages are only queued.` : accepted;
}
