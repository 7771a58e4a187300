// The receiving half of an address's "Try it" box.
//
// Only a work queue keeps every message that a receiver leaves, so only there does the page receive. It removes a job only when the
// user says so. At any other address it taps: a receiver would make senders send messages that are dropped or returned when it leaves,
// and a broker would count each look as a failed delivery.

import { h } from "../dom.js";
import { excerpt, fields, readMessage } from "../message.js";
import { many } from "../words.js";
import { isTapping, startTap, stopTap, tapResults } from "./tap.js";

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {import("../types.js").Page} Page */
/** @typedef {import("../message.js").Message & {key: number, when: Date, complete: boolean, fate: string}} Job */

/**
 * @typedef {object} Session It lasts from "Receive here" until the page stops receiving.
 * @property {import("../amqp.js").InspectingLink} [link]
 * @property {Job[]} held The jobs that the page has not settled, the oldest first.
 * @property {"waiting" | "showing" | "removing"} state The last two concern the newest of the held jobs.
 * @property {number} deadline When the held jobs go back, by performance.now.
 * @property {ReturnType<typeof setTimeout>} [timer]
 * @property {AbortController} ended
 */

/** Seconds until a job goes back by itself, because workers may be waiting for it. After 30, routers report the page as stuck. */
const MAX_HOLD = 25;
/** How many jobs the page holds at once, and how many it lists. */
const MAX_JOBS = 100;
const HELD = "held until you put it back";

/**
 * Reports whether the routers keep every message of an address that the page leaves unsettled.
 * @param {Entity} a
 */
function keepsJobs(a) {
  if (!a.workQueue || a.ordinarySomewhere) return false;
  return !a.linkRouted && !a.brokerSenders && a.distribution !== "topic";
}

/**
 * @param {string} label
 * @param {() => void} action
 * @param {Page} page
 * @param {string | number} [key] A new key takes the focus away, so that a repeated keystroke cannot reach the button.
 */
const button = (label, action, page, key = label) => h("button", {
  key,
  // The second half of a double click would hit the button that takes this one's place.
  onclick: (/** @type {MouseEvent} */ e) => { if (e.detail < 2 || label === "Next") action(); page.draw(); },
}, label);

/** @param {string} text */
const note = (text) => h("span", { class: "quiet", key: "note" }, text);

export class Receiver {
  /** @type {Session | null} */
  session = null;
  /** @type {Job[]} The latest first. */
  jobs = [];
  count = 0;
  error = "";
  /** The tap's results are those of this box. */
  tapped = false;

  /** @param {string} address */
  constructor(address) {
    this.address = address;
  }

  /**
   * @param {Page} page
   * @param {Entity} a the address
   */
  render(page, a) {
    const shown = this.#shown, earlier = this.jobs.filter((job) => job !== shown);
    return h("div", { key: "receive" },
      h("p", { class: "controls", key: "controls" }, this.#controls(page, a)),
      shown && h("div", { key: shown.key, class: "held" }, fields(shown.failure, shown.headers), h("pre", {}, shown.body)),
      this.error && h("p", { class: "wrong", role: "alert" }, this.error),
      this.tapped && tapResults(),
      earlier.length > 0 && h("ol", { class: "messages", key: "earlier" }, earlier.map((job) => h("li", { key: job.key }, h("details", {},
        h("summary", {}, h("time", {}, job.when.toLocaleTimeString("en-GB")), " ", h("code", {}, job.body), " ", h("span", { class: "quiet" }, job.fate)),
        fields(job.failure, job.headers))))));
  }

  /** The job that "Accept and remove it" applies to. */
  get #shown() {
    return this.session?.state === "waiting" ? undefined : this.session?.held.at(-1);
  }

  /**
   * The first button gets the focus when the pressed one disappears, so it must be harmless.
   * @param {Page} page
   * @param {Entity} a
   */
  #controls(page, a) {
    const { session } = this, shown = this.#shown;
    if (session?.state === "removing") return [button("Stop receiving", () => this.end(), page), note("Receiving the rest of this large job, in order to remove it…")];
    if (session?.held.length) {
      const { length } = session.held, seconds = Math.max(0, Math.round((session.deadline - performance.now()) / 1000));
      return [
        button(length === 1 ? "Put it back" : `Put all ${length} back`, () => this.end(), page, "back"),
        (!shown || shown.complete) && length < MAX_JOBS && button("Next", () => this.next(), page),
        shown && button("Accept and remove it", () => this.accept(), page, shown.key),
        note(`${shown ? "" : "No further job has arrived. "}Jobs that you do not remove go back in ${many(seconds, "second")}, or when you leave this page.`),
      ];
    }
    if (session) return [button("Stop receiving", () => this.end(), page), note("This page is a receiver now.")];
    if (this.tapped && isTapping()) return [button("Stop tapping", stopTap, page), note("This page is watching, and is not a receiver.")];
    if (keepsJobs(a)) {
      return [button("Receive here", () => this.start(page, a), page),
        note("This page takes one job at a time, which workers do not get meanwhile. It removes the job only if you say so.")];
    }
    if (a.linkRouted) return note("The messages of a link route cannot be tapped, and the broker may count a look as a failure. Use the broker's own tools.");
    return [button("Tap here", () => this.tap(page), page),
      note("This page then shows a sample of the messages that pass. It does not become a receiver, because only a work queue would keep them.")];
  }

  /** @param {Page} page */
  tap(page) {
    this.error = "";
    this.tapped = true;
    startTap(page, this.address);
  }

  /**
   * @param {Page} page
   * @param {Entity} a
   */
  async start(page, a) {
    this.leave();
    this.error = "";
    /** @type {Session} */
    const session = { held: [], state: "waiting", deadline: Infinity, ended: new AbortController() };
    this.session = session;
    // A browser may freeze a hidden page, which could then put no job back in time.
    document.addEventListener("visibilitychange", () => { this.end(); page.draw(); }, { signal: session.ended.signal });
    try {
      /** @type {Entity} */
      const m = page.management;
      if (!m) throw new Error("it is not connected");
      const link = await m.connection.inspect(this.address);
      session.link = link;
      if (this.session === session) this.listen(page, session, link, a.workQueue.unsettledTimeoutSeconds);
      else link.close();
    } catch (err) {
      if (this.session === session) this.fail(/** @type {Error} */ (err));
    }
    page.draw();
  }

  /**
   * @param {Page} page
   * @param {Session} session
   * @param {import("../amqp.js").InspectingLink} link
   * @param {number} [timeout] Seconds after which the router would count a held job as failed.
   */
  listen(page, session, link, timeout) {
    if (link.over) throw link.over;
    const maxHold = 1000 * (timeout ? Math.min(MAX_HOLD, Math.max(timeout - 1, 0.5)) : MAX_HOLD);
    link.onmessage = (encoded, { complete, settled }) => {
      const message = readMessage(encoded, !complete);
      const job = { ...message, body: excerpt(message.body), key: ++this.count, when: new Date(), complete, fate: HELD };
      this.jobs = [job, ...this.jobs.slice(0, MAX_JOBS - 1)];
      if (settled) {
        job.fate = "arrived pre-settled, and cannot be put back";
        this.end();
      } else {
        const hold = Math.min(maxHold, (job.ttl || Infinity) / 2); // a worker must still get the job before it expires
        session.held.push(job);
        session.state = "showing";
        session.deadline = Math.min(session.deadline, performance.now() + hold);
        clearTimeout(session.timer);
        session.timer = setTimeout(() => { this.end(); page.draw(); }, session.deadline - performance.now());
      }
      page.draw();
    };
    link.onaccepted = () => {
      const job = session.held.pop();
      if (job) job.fate = "removed";
      if (!session.held.length) session.deadline = Infinity;
      session.state = "waiting";
      link.next();
      page.draw();
    };
    link.onrevoke = () => {
      this.end(session.held.length > 1 ? "not accepted; the router has settled or aborted one of the held jobs" : "settled or aborted by the router");
      page.draw();
    };
    link.onclose = (/** @type {Error} */ err) => {
      if (this.session === session) this.fail(err);
      page.draw();
    };
    link.next();
  }

  /** Takes another job. The page keeps the earlier ones, or it would get the same job again. */
  next() {
    if (this.session?.state !== "showing") return;
    this.session.state = "waiting";
    this.session.link?.next();
  }

  accept() {
    const { session } = this;
    if (session?.state !== "showing") return;
    if (session.held.length === 1) clearTimeout(session.timer);
    session.state = "removing";
    session.link?.accept();
  }

  /** @param {Error} err */
  fail(err) {
    this.error = `This page cannot receive: ${err.message}.`;
    this.end("not accepted");
  }

  /** Stops receiving, which puts the held jobs back. */
  end(fate = "put back") {
    const { session } = this, shown = this.#shown;
    if (!session) return;
    this.session = null; // first, so that link.onclose reports no error
    session.ended.abort();
    clearTimeout(session.timer);
    session.link?.close();
    for (const job of session.held) job.fate = fate;
    if (shown && session.state === "removing") shown.fate = "not accepted"; // the router may have given up its copy
  }

  /** Stops, and gives up the tap, which another page may use next. */
  leave() {
    this.end();
    if (this.tapped) stopTap();
    this.tapped = false;
  }
}
