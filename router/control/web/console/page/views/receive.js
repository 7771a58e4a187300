// The receiving half of an address's "Try it" box. It takes one message at a time, and removes it only when the user says so.
//
// At a topic or a multicast address, it taps instead. A receiver there would set the publishers' pace, and its outcome would
// replace those of the real subscribers.

import { h } from "../dom.js";
import { oneOf } from "../selection.js";
import { many } from "../words.js";
import { isTapping, startTap, stopTap, tapResults } from "./tap.js";

/** @typedef {import("../types.js").Entity} Entity */
/** @typedef {import("../types.js").Page} Page */

/** Seconds until a message goes back by itself, because workers may be waiting for it. After 30, routers report the page as stuck. */
const MAX_HOLD = 25;
const KEPT = 20; // earlier messages that are listed
const MAX_TEXT = 1000; // characters of a body that are shown

/** @param {Entity} a */
const sendsCopies = (a) => a.distribution === "topic" || a.distribution === "multicast";

/** @param {Entity} a */
function explanation(a) {
  if (sendsCopies(a)) return "This page then shows a sample of the messages. It does not become a receiver, so senders and receivers are not affected.";
  const how = "This page takes one message at a time, which other receivers do not get meanwhile. It removes the message only if you say so.";
  if (a.workQueue || a.linkRouted || a.brokerSenders) return how;
  return `${how} Unless this address is a work queue, waiting senders start to send. When you stop, the messages that no other receiver takes `
    + "may go back to their senders or be lost.";
}

/** @param {unknown} body */
function bodyText(body) {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return text.length > MAX_TEXT ? `${text.slice(0, MAX_TEXT)} [truncated]` : text;
}

export class Receiver {
  /** @type {{link?: import("../amqp.js").InspectingLink} | null} From "Receive here" until the page stops receiving. */
  session = null;
  /** @type {{key: number, when: Date, text: string, seconds: number, timer: ReturnType<typeof setTimeout>, removing?: boolean} | null} */
  held = null;
  /** @type {{key: number, when: Date, text: string, fate: string}[]} The latest first. */
  earlier = [];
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
    const { held } = this, tapping = this.tapped && isTapping();
    /** @type {(label: string, action: () => void) => Element} */
    const button = (label, action) => h("button", {
      key: label,
      // The second half of a double click would hit the button of the next message.
      onclick: (/** @type {MouseEvent} */ e) => { if (e.detail < 2) action(); page.draw(); },
    }, label);
    const stopped = [button("Receive here", () => this.start(page, a)), " ", h("span", { class: "quiet" }, explanation(a))];
    const running = [button("Stop receiving", () => this.end()), " ", h("span", { class: "quiet" }, tapping ? "This page is watching, and is not a receiver." : "This page is a receiver now.")];
    return [
      held ? h("div", { key: held.key, class: "held" },
        h("pre", {}, held.text),
        h("p", {}, held.removing ? "Receiving the rest of this large message, in order to remove it…" : [
          button("Put it back", () => this.end()), " ", button("Accept and remove it", () => this.accept()), " ",
          h("span", { class: "quiet" }, `Unless you remove it, the message goes back after ${many(held.seconds, "second")}, or when you leave this page.`)]))
        : h("p", {}, this.session || tapping ? running : stopped),
      this.error && h("p", { class: "wrong", role: "alert" }, this.error),
      this.tapped && tapResults(),
      this.earlier.length > 0 && h("ol", { class: "messages" }, this.earlier.map((m) => h("li", { key: m.key },
        h("time", {}, m.when.toLocaleTimeString("en-GB")), " ", h("code", {}, m.text), " ", h("span", { class: "quiet" }, m.fate)))),
    ];
  }

  /**
   * @param {Page} page
   * @param {Entity} a
   */
  async start(page, a) {
    this.leave();
    this.error = "";
    if (sendsCopies(a)) {
      this.tap(page);
      return;
    }
    /** @type {NonNullable<Receiver["session"]>} */
    const session = {};
    this.session = session;
    try {
      /** @type {Entity} */
      const m = page.management;
      if (!m) throw new Error("it is not connected");
      const link = await m.connection.inspect(this.address, Boolean(a.linkRouted));
      session.link = link;
      // The routers report nothing about an unused address, so only now is it certain what kind it is.
      /** @type {Entity[]} */
      const rows = await m.query({ id: m.self }, "traffic", [], { where: [oneOf("address", [this.address])] });
      const here = rows.find((row) => row.address === this.address) ?? {};
      if (this.session !== session) {
        link.close();
      } else if (sendsCopies(here)) {
        this.end();
        this.tap(page);
      } else {
        this.listen(page, link, here.workQueueSettings?.unsettledTimeoutSeconds);
      }
    } catch (err) {
      session.link?.close();
      if (this.session === session) this.fail(/** @type {Error} */ (err));
    }
    page.draw();
  }

  /** @param {Page} page */
  tap(page) {
    this.tapped = true;
    startTap(page, this.address);
  }

  /**
   * @param {Page} page
   * @param {import("../amqp.js").InspectingLink} link
   * @param {number} [timeout] Seconds after which the router would count a held job as failed.
   */
  listen(page, link, timeout) {
    if (link.over) throw link.over;
    const seconds = timeout ? Math.min(MAX_HOLD, Math.max(timeout - 1, 0.5)) : MAX_HOLD;
    link.onmessage = ({ body }, settled) => {
      const timer = setTimeout(() => { this.end(); page.draw(); }, 1000 * seconds);
      this.held = { key: ++this.count, when: new Date(), text: bodyText(body), seconds, timer };
      if (settled) this.end("arrived pre-settled, and cannot be put back");
      page.draw();
    };
    link.onaccepted = () => {
      this.record("removed");
      link.next();
      page.draw();
    };
    link.onrevoke = () => {
      this.end("settled or aborted by the router");
      page.draw();
    };
    link.onclose = (/** @type {Error} */ err) => {
      if (this.session?.link === link) this.fail(err);
      page.draw();
    };
    link.next();
  }

  accept() {
    const link = this.session?.link;
    if (!link || !this.held) return;
    clearTimeout(this.held.timer);
    this.held.removing = true;
    link.accept();
  }

  /** @param {Error} err */
  fail(err) {
    this.error = `This page cannot receive: ${err.message}.`;
    this.end("not accepted");
  }

  /** Stops receiving, which puts the held message back. */
  end(fate = this.held?.removing ? "not accepted" : "put back") {
    const link = this.session?.link;
    this.session = null; // first, so that link.onclose reports no error
    link?.close();
    this.record(fate);
    if (this.tapped) stopTap();
  }

  /** Stops, and gives up the tap, which another page may use next. */
  leave() {
    this.end();
    this.tapped = false;
  }

  /** @param {string} fate what has become of the held message */
  record(fate) {
    if (!this.held) return;
    clearTimeout(this.held.timer);
    this.earlier = [{ ...this.held, fate }, ...this.earlier.slice(0, KEPT - 1)];
    this.held = null;
  }
}
