// Turns polled counters into rates and time series. Times are in milliseconds.

export const RETENTION = 300_000;
/** Polls that are further apart than this leave a gap. */
export const MAX_INTERVAL = 45_000;
const RATE_WINDOW = 15_000, CHART_WINDOW = 4000;

/** @typedef {{at: number, value: number | null}} Point */

/** The increase of one router's counters from poll to poll. */
export class Deltas {
  /** @type {Map<string, {count: number, fell: boolean}> | undefined} */ #previous;
  /** @type {Map<string, {count: number, fell: boolean}> | undefined} */ #current;
  #partial = false;
  #wasPartial = false;

  /** Begins a poll. A partial one has only some of the router's counters. */
  next(partial = false) {
    this.#wasPartial = this.#partial;
    this.#partial = partial;
    this.#previous = this.#current;
    this.#current = new Map();
  }

  /**
   * Reports whether the previous poll tells what a counter was.
   * @param {string} key
   */
  knows(key) {
    return Boolean(this.#previous && (!this.#wasPartial || this.#previous.has(key)));
  }

  /**
   * A counter that appears after a complete poll has started at zero. One that falls is taken as
   * reset only when the next poll confirms it, so that a brief dip causes no spike.
   * @param {string} key
   * @param {number | null | undefined} count
   */
  of(key, count) {
    if (count == null || (!count && !this.#partial)) return 0;
    const before = this.#previous?.get(key) ?? { count: this.knows(key) ? 0 : count, fell: false };
    const fell = count < before.count && !before.fell;
    this.#current?.set(key, { count: fell ? before.count : count, fell });
    return Math.max(0, count - before.count);
  }
}

/** Counter increases and gauges of the last minutes, by subject and name. Zeros take no memory. */
export class History {
  /** @type {{at: number, interval: number, partial: string[], values: Map<string, Record<string, number>>}[]} */
  #polls = [];

  /**
   * Begins a poll.
   * @param {number} at
   * @param {string[]} partial Prefixes of the subjects of which the poll has only those that it observes.
   */
  next(at, partial = []) {
    const interval = at - (this.#polls.at(-1)?.at ?? at);
    this.#polls = this.#polls.filter((p) => at - p.at <= RETENTION);
    this.#polls.push({ at, interval: interval > MAX_INTERVAL ? 0 : interval, partial, values: new Map() });
  }

  /**
   * Says that the poll has a subject's figures, even if they are zero.
   * @param {string} subject
   */
  observe(subject) {
    const last = this.#polls.length - 1;
    if (!this.#covers(last, subject)) this.#polls[last].values.set(subject, {});
  }

  /**
   * @param {number} poll
   * @param {string} subject
   */
  #covers(poll, subject) {
    const { partial, values } = this.#polls[poll];
    return values.has(subject) || !partial.some((prefix) => subject.startsWith(prefix));
  }

  /**
   * @param {string} subject
   * @param {string} name
   * @param {number | undefined} amount
   */
  add(subject, name, amount) {
    if (!amount) return;
    const { values } = this.#polls[this.#polls.length - 1], record = values.get(subject) ?? {};
    record[name] = (record[name] ?? 0) + amount;
    values.set(subject, record);
  }

  /**
   * The average per second; null before the second poll.
   * @param {string} subject
   * @param {string} name
   */
  rate(subject, name, window = RATE_WINDOW, last = this.#polls.length - 1) {
    const { sum, time } = this.increase(subject, name, window, last);
    return time ? (1000 * Math.max(0, sum)) / time : null;
  }

  /**
   * How much a counter has risen, and in what time.
   * @param {string} subject
   * @param {string} name
   */
  increase(subject, name, window = RATE_WINDOW, last = this.#polls.length - 1) {
    let sum = 0, time = 0;
    for (let i = last; time < window && this.#polls[i]?.interval && this.#covers(i, subject); i--) {
      sum += this.#polls[i].values.get(subject)?.[name] ?? 0;
      time += this.#polls[i].interval;
    }
    return { sum, time };
  }

  /**
   * @param {string} subject
   * @param {string} name
   * @returns {Point[]}
   */
  rates(subject, name) {
    return this.#polls.map(({ at }, i) => ({ at, value: this.rate(subject, name, CHART_WINDOW, i) }));
  }

  /**
   * @param {string} subject
   * @param {string} name
   * @returns {Point[]}
   */
  levels(subject, name) {
    return this.#polls.map(({ at, values }, i) => ({ at, value: this.#covers(i, subject) ? values.get(subject)?.[name] ?? 0 : null }));
  }
}
