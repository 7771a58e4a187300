// A small AMQP 1.0 client over a WebSocket: one connection, one session, any number of links.
// Names are those of the specification.

// --- types (part 1) -------------------------------------------------------------------------

/** A value with a type that JavaScript does not have. */
class Typed {
  constructor(write) { this.write = write; }
}

export const symbol = (s) => new Typed((w) => w.variable(0xa3, 0xb3, utf8(s)));
export const binary = (b) => new Typed((w) => w.variable(0xa0, 0xb0, b));
export const ubyte = (n) => new Typed((w) => w.bytes(0x50, n));
export const ushort = (n) => new Typed((w) => w.bytes(0x60, n >> 8, n & 255));
export const uint = (n) => new Typed((w) => { w.bytes(0x70); w.uint32(n); });
export const ulong = (n) => new Typed((w) => { w.bytes(0x80); w.uint32(Math.floor(n / 2 ** 32)); w.uint32(n % 2 ** 32); });
export const double = (n) => new Typed((w) => { w.bytes(0x82); w.raw(new Uint8Array(Float64Array.of(n).buffer).reverse()); });
export const long = (n) => new Typed((w) => { w.bytes(0x81); w.raw(new Uint8Array(BigInt64Array.of(n).buffer).reverse()); });
export const described = (code, value) => new Typed((w) => { w.bytes(0, 0x53, code); w.any(value); });
/** A composite type: fields at the end that are null are left out. */
export const composite = (code, fields) => described(code, fields.slice(0, fields.findLastIndex((f) => f != null) + 1));

const utf8 = (s) => new TextEncoder().encode(s);

class Writer {
  constructor() { this.b = new Uint8Array(512); this.n = 0; }

  room(n) {
    if (this.n + n > this.b.length) {
      const b = new Uint8Array(2 * (this.n + n));
      b.set(this.b.subarray(0, this.n));
      this.b = b;
    }
  }
  bytes(...list) { this.raw(list); }
  raw(list) { this.room(list.length); this.b.set(list, this.n); this.n += list.length; }
  uint32(n) { this.bytes((n >>> 24) & 255, (n >>> 16) & 255, (n >>> 8) & 255, n & 255); }
  variable(short, long, b) {
    if (b.length < 256) this.bytes(short, b.length);
    else { this.bytes(long); this.uint32(b.length); }
    this.raw(b);
  }
  compound(code, count, write) {
    this.bytes(code);
    const start = this.n;
    this.uint32(0);
    this.uint32(count);
    write();
    new DataView(this.b.buffer).setUint32(start, this.n - start - 4);
  }
  any(v) {
    if (v == null) this.bytes(0x40);
    else if (v instanceof Typed) v.write(this);
    else if (v === true || v === false) this.bytes(v ? 0x41 : 0x42);
    else if (typeof v === "string") this.variable(0xa1, 0xb1, utf8(v));
    else if (typeof v === "number") { this.bytes(0x71); this.uint32(v | 0); } // an int
    else if (Array.isArray(v)) this.compound(0xd0, v.length, () => v.forEach((x) => this.any(x)));
    else {
      const entries = v instanceof Map ? [...v] : Object.entries(v);
      this.compound(0xd1, 2 * entries.length, () => entries.forEach(([key, x]) => { this.any(key); this.any(x); }));
    }
  }
  done() { return this.b.slice(0, this.n); }
}

export function encode(...values) {
  const w = new Writer();
  values.forEach((v) => w.any(v));
  return w.done();
}

/** A described value that was received. */
class Described {
  constructor(code, value) { this.code = code; this.value = value; }
}

const decoder = new TextDecoder();

export class Reader {
  /** A string or binary value may end early, because b is only the beginning of a message. */
  truncated = false;
  /** An integer that a number would round is returned as a string of its digits. */
  exact = false;

  constructor(b) { this.b = b; this.v = new DataView(b.buffer, b.byteOffset, b.byteLength); this.at = 0; }

  get more() { return this.at < this.b.length; }
  uint8() { return this.v.getUint8(this.at++); }
  uint32() { this.at += 4; return this.v.getUint32(this.at - 4); }
  take(n) {
    if (n > this.b.length - this.at && !this.truncated) throw new Error("a value is longer than its frame");
    this.at += n;
    return this.b.subarray(this.at - n, this.at);
  }
  any() { return this.value(this.uint8()); }
  value(code) {
    const long = (get) => {
      const n = this.v[get](this.at);
      this.at += 8;
      return this.exact && !Number.isSafeInteger(Number(n)) ? `${n}` : Number(n);
    };
    switch (code) {
      case 0x00: { const d = this.any(); return new Described(Number(d), this.any()); }
      case 0x40: return null;
      case 0x41: return true;
      case 0x42: return false;
      case 0x56: return this.uint8() === 1;
      case 0x43: case 0x44: return 0;
      case 0x45: return [];
      case 0x50: case 0x52: case 0x53: return this.uint8();
      case 0x51: case 0x54: case 0x55: return this.v.getInt8(this.at++);
      case 0x60: this.at += 2; return this.v.getUint16(this.at - 2);
      case 0x61: this.at += 2; return this.v.getInt16(this.at - 2);
      case 0x70: return this.uint32();
      case 0x71: this.at += 4; return this.v.getInt32(this.at - 4);
      case 0x72: this.at += 4; return this.v.getFloat32(this.at - 4);
      case 0x73: return String.fromCodePoint(this.uint32());
      case 0x80: return long("getBigUint64");
      case 0x81: return long("getBigInt64");
      case 0x82: this.at += 8; return this.v.getFloat64(this.at - 8);
      case 0x83: return new Date(long("getBigInt64"));
      case 0x98: return [...this.take(16)].map((x) => x.toString(16).padStart(2, "0")).join("").replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
      case 0xa0: return this.take(this.uint8());
      case 0xb0: return this.take(this.uint32());
      case 0xa1: case 0xa3: return decoder.decode(this.take(this.uint8()));
      case 0xb1: case 0xb3: return decoder.decode(this.take(this.uint32()));
      case 0xc0: this.at++; return this.list(this.uint8());
      case 0xd0: this.at += 4; return this.list(this.uint32());
      case 0xc1: this.at++; return this.map(this.uint8());
      case 0xd1: this.at += 4; return this.map(this.uint32());
      case 0xe0: this.at++; return this.array(this.uint8());
      case 0xf0: this.at += 4; return this.array(this.uint32());
    }
    if (code >> 4 === 7) return this.take(4); // decimals are shown by nobody
    if (code >> 4 === 8) return this.take(8);
    if (code >> 4 === 9) return this.take(16);
    throw new Error(`AMQP has no type 0x${code.toString(16)}`);
  }
  list(count) {
    const list = [];
    while (count-- > 0) list.push(this.any());
    return list;
  }
  map(count) {
    const map = Object.create(null);
    // Qpid Dispatch leaves out connection property values of types that it does not know, so count may be odd.
    for (; count > 0; count -= 2) { const key = this.any(); map[key] = count > 1 ? this.any() : null; }
    return map;
  }
  array(count) {
    if (count > this.b.length) throw new Error("the message is damaged: an array is longer than the rest of the data");
    let code = this.uint8();
    if (code === 0) { this.any(); code = this.uint8(); }
    const list = [];
    while (count-- > 0) list.push(this.value(code));
    return list;
  }
}

// --- transport (part 2) ---------------------------------------------------------------------

const OPEN = 0x10, BEGIN = 0x11, ATTACH = 0x12, FLOW = 0x13, TRANSFER = 0x14, DISPOSITION = 0x15, DETACH = 0x16, END = 0x17, CLOSE = 0x18;
const SOURCE = 0x28, TARGET = 0x29, ACCEPTED = 0x24, RELEASED = 0x26;
const SASL_MECHANISMS = 0x40, SASL_INIT = 0x41, SASL_CHALLENGE = 0x42, SASL_RESPONSE = 0x43, SASL_OUTCOME = 0x44;
const OUTCOMES = { 0x24: "accepted", 0x25: "rejected", 0x26: "released", 0x27: "modified" };
const SENDER = false, RECEIVER = true;

const MAX_FRAME = 64 << 10;
const WINDOW = 0x7fffffff; // frames; credit is what bounds them
// An InspectingLink reads at most PREVIEW_BYTES and one window of a message. Routers keep a copy of at least 512 KiB.
const PREVIEW_BYTES = 128 << 10;
const PREVIEW_WINDOW = 3; // frames
const HEADER = (id) => new Uint8Array([65, 77, 81, 80, id, 1, 0, 0]);

/** An error that the peer has sent. */
export class PeerError extends Error {
  constructor(error, otherwise) {
    const [condition, description] = error?.value ?? [];
    super(description || condition || otherwise);
    this.condition = condition;
  }
}

/** The user has to log in, or has not given the right password. */
export class LoginNeeded extends Error {}

export class Connection {
  /** Connects and logs in. */
  static open(url, { user = "", password = "", container, incomingWindow = WINDOW }) {
    return new Promise((resolve, reject) => {
      const c = new Connection(url, user, password, container);
      c.incomingWindow = incomingWindow;
      c.ready = () => resolve(c);
      c.failed = reject;
    });
  }

  constructor(url, user, password, container) {
    Object.assign(this, { user, password, container, links: [], remote: new Map(), rest: new Uint8Array(), unsettled: new Map() });
    this.nextDelivery = 0; // delivery-id
    this.nextOutgoing = 0; // transfer-id
    this.nextIncoming = 0;
    this.room = 0; // remote-incoming-window
    this.onclose = () => {};
    /** @type {InspectingLink | null} The latest result of inspect, which ends with this connection. */
    this.inspecting = null;
    this.ws = new WebSocket(url, "amqp");
    this.ws.binaryType = "arraybuffer";
    this.ws.onopen = () => this.ws.send(HEADER(3));
    this.ws.onmessage = (e) => {
      try {
        this.consume(new Uint8Array(e.data));
      } catch (err) {
        this.end(err);
      }
    };
    this.ws.onclose = () => this.end(new Error("the router has closed the connection, or cannot be reached"));
  }

  /** Ends the connection, with what is to be told to all who wait. */
  end(why) {
    if (this.over) return;
    this.over = why;
    clearInterval(this.beat);
    this.ws.close();
    this.failed(why);
    for (const link of this.links) link?.end(why);
    this.inspecting?.close();
    this.onclose(why);
  }

  close() {
    if (!this.over && this.opened) this.frame(0, composite(CLOSE, []));
    this.end(new Error("closed"));
  }

  // Input: protocol headers, and frames, in a stream of bytes.

  consume(b) {
    if (this.rest.length) {
      const all = new Uint8Array(this.rest.length + b.length);
      all.set(this.rest);
      all.set(b, this.rest.length);
      b = all;
    }
    while (b.length >= 8 && !this.over) {
      if (b[0] === 65) { // "AMQP"
        this.header(b[4]);
        b = b.subarray(8);
        continue;
      }
      const size = new DataView(b.buffer, b.byteOffset).getUint32(0);
      if (b.length < size) break;
      const r = new Reader(b.subarray(4 * b[4], size));
      if (r.more) this.handle(b[5], r.any(), r);
      b = b.subarray(size);
    }
    this.rest = b.slice();
  }

  header(id) {
    if (id === 3) return;
    if (id !== 0) throw new Error("the router does not answer with AMQP");
    this.opened = true;
    this.frame(0, composite(OPEN, [this.container, location.hostname, uint(MAX_FRAME), ushort(0), null, null, null, null, null,
      { product: "sluice-console" }]));
    this.frame(0, composite(BEGIN, [null, uint(0), uint(this.incomingWindow), uint(WINDOW)]));
  }

  frame(type, performative, payload = []) {
    const w = new Writer();
    w.uint32(0);
    w.bytes(2, type, 0, 0);
    w.any(performative);
    w.raw(payload);
    new DataView(w.b.buffer).setUint32(0, w.n);
    if (this.ws.readyState === WebSocket.OPEN) this.ws.send(w.done());
  }

  handle(type, { code, value: f }, r) {
    if (type === 1) return this.sasl(code, f);
    switch (code) {
      case OPEN: {
        const [container, , maxFrameSize, , idleTimeOut] = f;
        this.peer = container;
        this.maxFrame = maxFrameSize ?? 2 ** 32 - 1;
        const empty = new Uint8Array([0, 0, 0, 8, 2, 0, 0, 0]);
        if (idleTimeOut) this.beat = setInterval(() => this.ws.readyState === WebSocket.OPEN && this.ws.send(empty), idleTimeOut / 2);
        return;
      }
      case BEGIN: {
        const [, nextOutgoingId, incomingWindow] = f;
        this.nextIncoming = nextOutgoingId;
        this.room = incomingWindow;
        this.ready();
        return;
      }
      case ATTACH: {
        const [name, handle, role, , , source, target, , , initialDeliveryCount, maxMessageSize] = f;
        this.links.find((link) => link && link.name === name && link.role !== role)?.attached({ handle, source, target, initialDeliveryCount, maxMessageSize });
        return;
      }
      case FLOW: {
        const [nextIncomingId, incomingWindow, , , handle, deliveryCount, linkCredit, , drain, echo] = f;
        this.room = (nextIncomingId ?? 0) + incomingWindow - this.nextOutgoing;
        if (handle != null) this.remote.get(handle)?.flow({ deliveryCount, linkCredit, drain });
        if (echo) this.flow();
        this.links.forEach((link) => link?.pump());
        return;
      }
      case TRANSFER: {
        const [handle, deliveryId, , , settled, more, , , , aborted] = f;
        this.nextIncoming++;
        this.remote.get(handle)?.transfer({ deliveryId, settled, more, aborted }, r.b.subarray(r.at));
        return;
      }
      case DISPOSITION: {
        const [role, first, last, settled, state] = f;
        if (role === RECEIVER) this.settle(first, last ?? first, settled === true, state);
        else if (settled) this.links.forEach((link) => link?.settled(first, last ?? first));
        return;
      }
      case DETACH: {
        const [handle, , error] = f;
        const link = this.remote.get(handle);
        this.remote.delete(handle);
        if (!link) return;
        if (!link.closing) this.frame(0, composite(DETACH, [uint(link.handle), true]));
        this.links[link.handle] = undefined;
        link.end(this.peerError(error, "the router has detached the link"));
        return;
      }
      case END: case CLOSE:
        this.end(this.peerError(f[0], "the router has closed the connection"));
    }
  }

  /** Whether the login is that of the browser's certificate. */
  get byCertificate() { return this.mechanism?.name === "EXTERNAL"; }

  peerError(error, otherwise) {
    return Object.assign(new PeerError(error, otherwise), { byCertificate: this.byCertificate });
  }

  flow(link) {
    this.frame(0, composite(FLOW, [uint(this.nextIncoming), uint(this.incomingWindow), uint(this.nextOutgoing), uint(WINDOW),
      ...(link ? [uint(link.handle), uint(link.count), uint(link.credit)] : [])]));
  }

  settle(first, last, settled, state) {
    for (let id = first; id <= last; id++) {
      const waiting = this.unsettled.get(id);
      if (!waiting || !state) continue;
      this.unsettled.delete(id);
      const outcome = OUTCOMES[state.code];
      waiting.resolve({ outcome, reason: outcome === "rejected" ? new PeerError(state.value[0], "").message : "" });
      if (!settled) this.frame(0, composite(DISPOSITION, [SENDER, uint(id), null, true]));
    }
  }

  // SASL (part 5).

  async sasl(code, f) {
    try {
      if (code === SASL_MECHANISMS) {
        const offered = [f[0]].flat();
        this.mechanism = chooseMechanism(offered, this.user, this.password);
        const { name, initial } = this.mechanism;
        this.frame(1, composite(SASL_INIT, [symbol(name), initial == null ? null : binary(utf8(initial)), location.hostname]));
      } else if (code === SASL_CHALLENGE) {
        const answer = await this.mechanism.answer(decoder.decode(f[0]));
        this.frame(1, composite(SASL_RESPONSE, [binary(utf8(answer))]));
      } else if (code === SASL_OUTCOME) {
        if (f[0] === 1) throw new LoginNeeded(this.user ? "The user name or the password is wrong." : "Log in with user name and password.");
        if (f[0] !== 0) throw new Error("the router cannot check logins now");
        this.ws.send(HEADER(0));
      }
    } catch (err) {
      this.end(err);
    }
  }

  // Links.

  attach(link) {
    const free = this.links.indexOf(undefined);
    link.handle = free < 0 ? this.links.length : free;
    link.name = crypto.getRandomValues(new Uint32Array(3)).join("-");
    this.links[link.handle] = link;
    const source = composite(SOURCE, [link.role === RECEIVER ? link.address : null, null, null, null, link.dynamic ?? null, null, null, null, link.defaultOutcome, null, link.capability]);
    const target = composite(TARGET, [link.role === SENDER ? link.address : null]);
    this.frame(0, composite(ATTACH, [link.name, uint(link.handle), link.role, link.settleMode, null, source, target, null, null, link.role === SENDER ? uint(0) : null, null, null, null, link.properties]));
    return link.whenAttached;
  }

  /** Attaches a link that messages arrive on. Without an address, the router makes one up: it is link.address then. */
  receive(address, credit, onmessage, properties) {
    return this.attach(Object.assign(new ReceivingLink(this, address, credit, onmessage), { properties }));
  }

  /**
   * Attaches an InspectingLink. It gets a connection of its own, because it closes the session's window.
   * @param {string} address
   * @returns {Promise<InspectingLink>}
   */
  async inspect(address) {
    const { user, password, container } = this;
    const own = await Connection.open(this.ws.url, { user, password, container: `${container}-receive`, incomingWindow: PREVIEW_WINDOW });
    try {
      if (this.over) throw this.over;
      this.inspecting = new InspectingLink(own, address);
      return await own.attach(this.inspecting);
    } catch (err) {
      own.close();
      throw err;
    }
  }

  /** Attaches a link to send on. */
  sender(address) {
    return this.attach(new SendingLink(this, address));
  }
}

class Link {
  constructor(connection, role, address) {
    Object.assign(this, { connection, role, address, credit: 0, count: 0 });
    this.whenAttached = new Promise((resolve, reject) => { this.resolve = resolve; this.reject = reject; });
    this.whenAttached.catch(() => {});
    /** @type {(why: Error) => void} */
    this.onclose = () => {};
  }
  attached(f) {
    this.connection.remote.set(f.handle, this);
    if (!(this.role === RECEIVER ? f.source : f.target)) return; // refused: a detach follows
    if (this.dynamic) [this.address] = f.source.value;
    if (this.role === RECEIVER) this.count = f.initialDeliveryCount ?? 0;
    this.maxMessageSize = f.maxMessageSize || Infinity; // the peer's limit
    this.begin();
    this.resolve(this);
  }
  begin() {}
  pump() {}
  flow() {}
  settled() {}
  dispose(id, outcome) { this.connection.frame(0, composite(DISPOSITION, [RECEIVER, uint(id), null, true, described(outcome, [])])); }
  end(why) { this.over = why; this.reject(why); this.onclose(why); }
  close() {
    if (this.closing || this.connection.over) return;
    this.closing = true;
    this.connection.frame(0, composite(DETACH, [uint(this.handle), true]));
  }
}

class ReceivingLink extends Link {
  constructor(connection, address, most, onmessage) {
    super(connection, RECEIVER, address);
    Object.assign(this, { most, onmessage, dynamic: !address, parts: [] });
  }
  begin() { this.credit = this.most; this.connection.flow(this); }
  transfer(f, payload) {
    if (f.deliveryId != null) this.delivery = { id: f.deliveryId, settled: false };
    this.delivery.settled ||= f.settled === true;
    if (f.aborted) { this.parts = []; return this.used(); }
    this.parts.push(payload.slice());
    if (f.more) return;
    const message = decodeParts(this.parts);
    this.parts = [];
    if (!this.delivery.settled) this.dispose(this.delivery.id, ACCEPTED);
    this.used();
    this.onmessage(message);
  }
  used() {
    this.count++;
    if (--this.credit > this.most / 2 || this.closing) return;
    this.credit = this.most;
    this.connection.flow(this);
  }
}

/** @param {Uint8Array[]} parts The payloads of a message's transfers. */
function joined(parts) {
  const message = new Uint8Array(parts.reduce((n, p) => n + p.length, 0));
  parts.reduce((at, p) => { message.set(p, at); return at + p.length; }, 0);
  return message;
}

/** @param {Uint8Array[]} parts */
function decodeParts(parts) {
  try {
    return decodeMessage(joined(parts));
  } catch (err) {
    return { properties: {}, application: {}, body: `(this page cannot show the message: ${err.message})` };
  }
}

/**
 * @typedef {object} Inspected The message that an InspectingLink is receiving, or has received last.
 * @property {number} id Its delivery-id.
 * @property {"arriving" | "shown" | "accepting"} state
 * @property {Uint8Array[]} parts The payloads that have arrived before it was shown.
 * @property {boolean} settled
 * @property {boolean} complete
 */

/**
 * Receives one job of a work queue for each call of next, and settles it only in accept. Closing the link puts the other jobs back.
 *
 * A router would count the outcome released as a failed attempt, so the link leaves without an outcome.
 *
 * A router gives up its copy of a very large message while it sends it. So the link reads only the beginning of a message, until
 * accept is called.
 */
export class InspectingLink extends Link {
  /**
   * @param {Connection} connection One that has no other link.
   * @param {string} address
   */
  constructor(connection, address) {
    super(connection, RECEIVER, address);
    this.settleMode = ubyte(0); // unsettled
    this.defaultOutcome = described(RELEASED, []);
    this.capability = symbol("queue");
    this.properties = new Map([[symbol("sluice.inspects"), true]]);
    /** @type {Inspected | null} */
    this.current = null;
    /** @type {number[]} The delivery-ids of the earlier messages that are still unsettled. */
    this.passed = [];
    /** @type {(encoded: Uint8Array, delivery: {complete: boolean, settled: boolean}) => void} */
    this.onmessage = () => {};
    /** Called when accept has taken effect. */
    this.onaccepted = () => {};
    /** Called when the sender has settled or aborted a message that the link holds. */
    this.onrevoke = () => {};
  }
  /** Asks for another message. The one that is shown must be complete. */
  next() {
    if (this.current?.state === "shown") this.passed.push(this.current.id);
    this.current = null;
    this.credit = 1;
    this.connection.flow(this);
  }
  /**
   * @param {{deliveryId?: number, settled?: boolean, more?: boolean, aborted?: boolean}} f
   * @param {Uint8Array} payload
   */
  transfer(f, payload) {
    if (!this.current) {
      this.current = { id: f.deliveryId, state: "arriving", parts: [], settled: false, complete: false };
      this.count++;
      this.credit = 0;
    }
    const m = this.current;
    m.settled ||= f.settled === true;
    m.complete = !f.more;
    if (f.aborted && m.state === "arriving") this.next();
    else if (f.aborted) this.onrevoke();
    else if (m.state === "arriving") this.preview(m, payload);
    else if (m.state === "accepting") this.accept();
  }
  /**
   * @param {Inspected} m
   * @param {Uint8Array} payload
   */
  preview(m, payload) {
    m.parts.push(payload.slice());
    if (!m.complete && m.parts.reduce((n, p) => n + p.length, 0) < PREVIEW_BYTES) {
      this.connection.flow();
      return;
    }
    m.state = "shown";
    this.onmessage(joined(m.parts), m);
  }
  /**
   * @param {number} first
   * @param {number} last
   */
  settled(first, last) {
    if (this.passed.some((id) => id >= first && id <= last)) return this.onrevoke();
    const m = this.current;
    if (!m || m.id < first || m.id > last) return;
    m.settled = true;
    if (m.state === "shown") this.onrevoke();
  }
  /** Accepts the message that is shown, or asks for more of it if it is incomplete. */
  accept() {
    const m = this.current;
    m.state = "accepting";
    if (!m.complete) {
      this.connection.flow();
      return;
    }
    if (!m.settled) this.dispose(m.id, ACCEPTED);
    this.current = null;
    this.onaccepted();
  }
  close() {
    if (!this.over) super.close();
    this.connection.close();
  }
}

class SendingLink extends Link {
  constructor(connection, address) {
    super(connection, SENDER, address);
    this.queue = [];
  }
  flow(f) {
    this.credit = (f.deliveryCount ?? 0) + f.linkCredit - this.count;
    if (f.drain) { this.count += this.credit; this.credit = 0; this.connection.flow(this); }
  }
  /** Sends a message when there is credit. The promise has its outcome. */
  send(message) {
    return new Promise((resolve, reject) => { this.queue.push({ message, resolve, reject }); this.pump(); });
  }
  /** How many messages wait for credit. */
  get waiting() { return this.queue.length; }
  /** Gives up those that wait. */
  cancel(why = new Error("you have cancelled it")) { this.queue.splice(0).forEach((m) => m.reject(why)); }
  pump() {
    const c = this.connection;
    while (this.queue.length && this.credit > 0 && c.room > 0) {
      const { message, resolve, reject } = this.queue.shift();
      const id = c.nextDelivery++, most = Math.min(c.maxFrame, MAX_FRAME) - 64;
      c.unsettled.set(id, { link: this, resolve, reject });
      for (let at = 0, first = true; first || at < message.length; first = false) {
        const part = message.subarray(at, at += most);
        c.frame(0, composite(TRANSFER, [uint(this.handle), first ? uint(id) : null, first ? binary(encode(uint(id))) : null, first ? uint(0) : null, false, at < message.length]), part);
        c.nextOutgoing++;
        c.room--;
      }
      this.count++;
      this.credit--;
    }
  }
  end(why) {
    this.cancel(why);
    for (const [id, { link, reject }] of this.connection.unsettled) {
      if (link !== this) continue;
      this.connection.unsettled.delete(id);
      reject(why);
    }
    super.end(why);
  }
}

// --- messages (part 3) ----------------------------------------------------------------------

/** A message with a body that is a string or a map. */
export function encodeMessage({ properties: p = {}, application, body }) {
  const sections = [composite(0x73, [p.messageId, null, p.to, p.subject, p.replyTo, p.correlationId])];
  if (application) sections.push(described(0x74, application));
  sections.push(described(0x77, body));
  return encode(...sections);
}

export function decodeMessage(b) {
  const m = { properties: {}, application: {}, body: null };
  const r = new Reader(b);
  while (r.more) {
    const { code, value } = r.any();
    if (code === 0x73) m.properties = { messageId: value[0], to: value[2], subject: value[3], replyTo: value[4], correlationId: value[5] };
    else if (code === 0x74) m.application = value;
    else if (code === 0x75) m.body = (m.body ?? "") + decoder.decode(value);
    else if (code === 0x76) m.body = value;
    else if (code === 0x77) m.body = value;
  }
  return m;
}

// --- logins ---------------------------------------------------------------------------------

function chooseMechanism(offered, user, password) {
  if (!user) {
    const name = ["EXTERNAL", "ANONYMOUS"].find((m) => offered.includes(m));
    if (name) return { name, initial: name === "ANONYMOUS" ? "console" : "" };
    throw new LoginNeeded("");
  }
  const hash = { "SCRAM-SHA-512": "SHA-512", "SCRAM-SHA-256": "SHA-256", "SCRAM-SHA-1": "SHA-1" };
  const scram = crypto.subtle && Object.keys(hash).find((m) => offered.includes(m));
  if (scram) return new Scram(scram, hash[scram], user, password);
  if (offered.includes("PLAIN")) return { name: "PLAIN", initial: `\0${user}\0${password}` };
  throw new LoginNeeded(crypto.subtle ? `This port does not accept passwords. It offers these login mechanisms: ${offered.join(", ") || "none"}.`
    : "Browsers can log in here only over HTTPS, or at http://localhost.");
}

/** RFC 5802, without channel binding. */
class Scram {
  constructor(name, hash, user, password) {
    Object.assign(this, { name, hash, password });
    this.nonce = btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(18))));
    this.first = `n=${user.replaceAll("=", "=3D").replaceAll(",", "=2C")},r=${this.nonce}`;
    this.initial = `n,,${this.first}`;
  }

  async answer(challenge) {
    const given = Object.fromEntries(challenge.split(",").map((part) => [part[0], part.slice(2)]));
    if (this.signature) {
      if (given.v !== this.signature) throw new Error("the router cannot prove that it knows your password, so it may be another router");
      return "";
    }
    if (!given.r?.startsWith(this.nonce)) throw new Error("the router's answer does not match this login attempt");
    const bytes = (text) => Uint8Array.from(atob(text), (c) => c.charCodeAt(0));
    const text = (b) => btoa(String.fromCharCode(...b));
    const hmac = async (key, message) => {
      const k = await crypto.subtle.importKey("raw", key, { name: "HMAC", hash: this.hash }, false, ["sign"]);
      return new Uint8Array(await crypto.subtle.sign("HMAC", k, message));
    };
    const secret = await crypto.subtle.importKey("raw", utf8(this.password.normalize("NFKC")), "PBKDF2", false, ["deriveBits"]);
    const length = { "SHA-1": 160, "SHA-256": 256, "SHA-512": 512 }[this.hash];
    const salted = new Uint8Array(await crypto.subtle.deriveBits(
      { name: "PBKDF2", hash: this.hash, salt: bytes(given.s), iterations: Number(given.i) }, secret, length));
    const clientKey = await hmac(salted, utf8("Client Key"));
    const storedKey = new Uint8Array(await crypto.subtle.digest(this.hash, clientKey));
    const last = `c=biws,r=${given.r}`;
    const message = utf8(`${this.first},${challenge},${last}`);
    const proof = (await hmac(storedKey, message)).map((x, i) => x ^ clientKey[i]);
    this.signature = text(await hmac(await hmac(salted, utf8("Server Key")), message));
    return `${last},p=${text(proof)}`;
  }
}
