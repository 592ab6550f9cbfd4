// The bad connection between the page and its member.

/**
 * @typedef {InstanceType<typeof import('./clock.js').Clock>} Clock
 * @typedef {InstanceType<typeof import('./clock.js').Dice>} Dice
 * @typedef {InstanceType<typeof import('./laws.js').Laws>} Laws
 * @typedef {{keys: string[], value?: string, sender: string}} Write sender is the header Authorization
 */

// writeIn returns what a request writes. A read has no keys.
/** @type {(url: string, options: RequestInit) => Write} */
function writeIn(url, { method, body = '', headers }) {
  const text = String(body);
  const sender = new Headers(headers).get('Authorization') ?? '';
  if (method === 'PUT' || method === 'DELETE') {
    const key = decodeURIComponent(url.replace(/^.*?\/keys|\?.*/g, ''));
    return { sender, keys: [key.replace(/(.)\/$/, '$1')], value: new URLSearchParams(text).get('value') ?? method };
  }
  if (url.endsWith('v2/txn')) {
    /** @type {{key: string, key64?: string, value?: string, method: string}[]} */
    const ops = JSON.parse(text).ops;
    const value = ops.find((op) => op.value)?.value ?? ops[0].method;
    return { sender, keys: ops.map(({ key, key64 }) => (key64 ? atob(key64) : key)), value };
  }
  const keys = text.matchAll(/"request_(?:put|delete_range)":\{"key":"(.*?)"/g);
  const value = /"value":"(.*?)"/.exec(text)?.[1];
  return { sender, keys: [...keys].map((found) => atob(found[1])), value: value && atob(value) };
}

// Line replaces fetch. While it is bad, it delays, reorders and loses requests and responses.
class Line {
  bad = false;
  underWay = 0; // requests, and parts of a watch
  send = fetch.bind(globalThis);
  cutWatch = () => {};

  /**
   * @param {Clock} clock @param {Dice} dice
   * @param {Laws} laws @param {(text: string) => void} log
   */
  constructor(clock, dice, laws, log) {
    this.clock = clock;
    this.dice = dice;
    this.laws = laws;
    this.log = log;
    globalThis.fetch = (url, options = {}) => new Promise((resolve, reject) => {
      options.signal?.throwIfAborted();
      options.signal?.addEventListener('abort', () => reject(options.signal?.reason));
      this.underWay++;
      this.carry(String(url), options).then(resolve, reject).finally(() => this.underWay--);
    });
  }

  delay() {
    return this.clock.sleep(this.bad ? this.dice.pick([0, 0, 0, 0, 30, 100, 400, 1500]) : 0);
  }

  /** @param {string} url @param {RequestInit} options */
  async carry(url, options) {
    const write = writeIn(url, options);
    const fate = this.bad && ['unsent', 'unanswered', 'timed out'][this.dice.below(50)];
    if (write.keys.length) this.laws.sent(write);
    await this.delay();
    if (fate === 'unsent') throw new TypeError('Failed to fetch');
    const response = await this.clock.stopFor(this.send(url, options));
    if (response.ok && /v3\/watch|heartbeat=/.test(url)) return new Response(this.relay(response, options.signal), response);
    const text = await this.clock.stopFor(response.text());
    if (!url.includes('/ui/')) this.log(`  ${options.method ?? 'GET'} ${url} ${options.body ?? ''}`.slice(0, 130) + ` ${response.status} ${fate || ''}`);
    this.laws.answered(url, options, write, response.ok ? text : '');
    if (!response.ok) this.laws.refused(write, text);
    await this.delay();
    if (fate === 'unanswered') throw new TypeError('Failed to fetch');
    if (fate === 'timed out') return new Response('<html>', { status: 504 });
    return Object.assign(new Response(text, response), { json: async () => JSON.parse(text), text: async () => text });
  }

  // relay passes the events of a watch on, late but in order.
  /** @param {Response} response @param {AbortSignal | null} [signal] */
  relay(response, signal) {
    const reader = /** @type {ReadableStream} */ (response.body).getReader();
    this.cutWatch = () => { reader.cancel().catch(() => {}); };
    return new ReadableStream({
      cancel: this.cutWatch,
      pull: async (stream) => {
        const { done, value } = await reader.read();
        this.underWay++;
        await this.delay();
        this.underWay--;
        signal?.throwIfAborted();
        if (done) stream.close();
        else stream.enqueue(value);
      },
    });
  }
}

module.exports = { writeIn, Line };
