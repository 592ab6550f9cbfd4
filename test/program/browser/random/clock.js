// Chance and time of a walk.

// Dice is a linear congruential generator.
class Dice {
  /** @param {number} seed */
  constructor(seed) {
    this.state = BigInt(seed) * 0x9e3779b97f4a7c15n;
  }

  /** @param {number} n */
  below(n) {
    this.state = BigInt.asUintN(64, this.state * 6364136223846793005n + 1442695040888963407n);
    return Number(this.state >> 33n) % n;
  }

  /** @template T @param {T[]} all */
  pick(all) {
    return all[this.below(all.length)];
  }
}

// Clock replaces the page's timers. Its time stands still while the server works, and then jumps to
// the next timer. So a delay costs nothing, and a busy machine changes little.
class Clock {
  now = 0;
  lastID = 0;
  /** @type {Map<number, {at: number, run(): void, every?: number}>} */ timers = new Map();
  /** @type {Set<Promise<unknown>>} */ work = new Set();
  channel = new MessageChannel();

  constructor() {
    /** @param {number} id */
    const clear = (id) => this.timers.delete(id);
    Object.assign(globalThis, {
      setTimeout: this.after.bind(this),
      setInterval: (/** @type {() => void} */ run, ms = 1) => this.after(run, ms, ms),
      requestAnimationFrame: (/** @type {() => void} */ run) => this.after(run, 16),
      clearTimeout: clear, clearInterval: clear, cancelAnimationFrame: clear,
    });
    performance.now = () => this.now;
  }

  /** @param {() => void} run @param {number} [every] */
  after(run, ms = 0, every) {
    this.timers.set(++this.lastID, { at: this.now + ms, run, every });
    return this.lastID;
  }

  /** @param {number} ms @returns {Promise<void>} */
  sleep(ms) {
    return new Promise((resolve) => { this.after(resolve, ms); });
  }

  // stopFor holds the time until a promise has settled.
  /** @template T @param {Promise<T>} promise */
  stopFor(promise) {
    this.work.add(promise);
    return promise.finally(() => this.work.delete(promise));
  }

  // idle lets the browser run its tasks.
  async idle() {
    do {
      await Promise.allSettled(this.work);
      await new Promise((resolve) => {
        this.channel.port1.onmessage = resolve;
        this.channel.port2.postMessage(0);
      });
    } while (this.work.size);
  }

  /** @param {number} ms */
  async advance(ms) {
    const end = this.now + ms;
    for (;;) {
      await this.idle();
      const [first] = [...this.timers].sort(([, a], [, b]) => a.at - b.at);
      if (!first || first[1].at > end) break;
      const [id, timer] = first;
      this.now = timer.at;
      if (timer.every) timer.at += timer.every;
      else this.timers.delete(id);
      timer.run();
    }
    this.now = end;
  }
}

module.exports = { Dice, Clock };
