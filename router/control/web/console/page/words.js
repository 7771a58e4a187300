// Numbers, times and names as people read them.

const numbers = new Intl.NumberFormat("en-GB", { maximumFractionDigits: 1 });
export const number = (n) => numbers.format(n);
export const many = (n, one, more = `${one}s`) => `${number(n)} ${n === 1 ? one : more}`;

export function rate(n) {
  return n == null ? "–" : `${number(n < 10 ? n : Math.round(n))}/s`;
}

export function bytes(n) {
  const units = ["B", "KB", "MB", "GB", "TB"];
  let i = 0;
  for (; n >= 1000 && i < units.length - 1; i++) n /= 1000;
  return `${number(n < 10 ? n : Math.round(n))} ${units[i]}`;
}

/** A size from the configuration, in the unit that it was probably written in. */
export function configuredBytes(n) {
  const power = [3, 2, 1].find((p) => n % 1024 ** p === 0);
  return power ? `${number(n / 1024 ** power)} ${["KiB", "MiB", "GiB"][power - 1]}` : bytes(n);
}

export function duration(seconds) {
  const s = Math.max(0, Math.round(seconds));
  if (s < 60) return many(s, "second");
  if (s < 3600) return many(Math.floor(s / 60), "minute");
  if (s < 2 * 86400) return many(Math.floor(s / 3600), "hour");
  return many(Math.floor(s / 86400), "day");
}

export function clock(seconds) {
  const t = new Date(1000 * seconds);
  const today = t.toDateString() === new Date().toDateString();
  return t.toLocaleString("en-GB", today ? { timeStyle: "short" } : { dateStyle: "medium", timeStyle: "short" });
}

/**
 * Routers quote names as Go does, for terminals and logs. This removes the backslashes before a name's own quotes and backslashes.
 * @param {string} text
 */
export const unescapeNames = (text) => text.replace(/"(?:[^"\\]|\\.)*"/g, (name) => name.replace(/\\(["\\])/g, "$1"));

/** The address that a key of the router's address table stands for; null if clients do not use it. */
export function addressOf(key) {
  return /^M[0-9F]/.test(key ?? "") && !/^M0(\$management|_\$|_topo|_edge|\$qd)/.test(key) ? key.slice(2) : null;
}

/** Turns counters into rates, averaged over the last 15 seconds. */
export class Rates {
  constructor() { this.last = new Map(); }
  /** Begins a new look. */
  look(now = performance.now()) {
    this.before = this.last;
    this.last = new Map();
    this.now = now;
  }
  of(key, count) {
    const recent = (this.before.get(key) ?? []).filter((s) => this.now - s.at <= 15000 && s.count <= count), [b] = recent;
    this.last.set(key, [...recent, { count, at: this.now }]);
    // A few messages in a short time would give a misleading figure.
    return b && this.now - b.at >= (count - b.count < 50 ? 5000 : 1000) ? (1000 * (count - b.count)) / (this.now - b.at) : null;
  }
}
