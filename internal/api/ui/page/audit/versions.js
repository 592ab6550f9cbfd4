// The values that keys have had. The history records none, so they come from where an undo reads them.
import { removed } from '../api.js';
import { toBytes } from '../escapes.js';

const maxKept = 32 << 20; // characters of values

/** @typedef {{key: string, from: number, to: number, node: KeyNode | null}} Span node is null for a missing key */

// Versions reads earlier values until a signal ends it. In v2 each read makes the member replay its
// log, so it asks one at a time, and for nothing that an earlier answer or an event has told. Keys are bytes.
export class Versions {
  /** @type {Span[]} */ spans = [];
  /** @type {Promise<unknown>} */ queue = Promise.resolve();
  kept = 0;

  /** @param {Api} api @param {Change[]} events @param {AbortSignal} signal */
  constructor(api, events, signal) {
    this.api = api;
    this.signal = signal;
    for (const event of events) {
      const { node, prevNode = null } = event;
      const key = toBytes(node.key, node.key64);
      this.keep(key, node.modifiedIndex - 1, prevNode);
      this.keep(key, node.modifiedIndex, removed(event) ? null : node);
    }
  }

  /** @param {string} key @param {number} index @param {KeyNode | null} node */
  keep(key, index, node) {
    this.kept += (node?.value ?? node?.value64 ?? '').length;
    if (this.kept > maxKept) [this.spans, this.kept] = [[], 0];
    this.spans.push({ key, from: node?.modifiedIndex ?? index, to: index, node });
    return node;
  }

  /** @param {string} key @param {number} index */
  known(key, index) {
    return this.spans.find((span) => span.key === key && span.from <= index && index <= span.to);
  }

  // at returns a key as it was at an index, or as it is now for Infinity.
  /** @param {string} key @param {number} index */
  async at(key, index) {
    const span = this.known(key, index);
    if (span) return span.node;
    this.signal.throwIfAborted();
    return this.keep(key, index, await (await this.api.loadUndo()).keyAt(key, index, this.signal));
  }

  /** @template T @param {() => Promise<T>} read */
  inTurn(read) {
    const result = this.queue.then(read);
    this.queue = result.catch(() => {});
    return result;
  }

  // before returns the version that a key had before an index.
  /** @param {string} key @param {number} index */
  before(key, index) {
    return this.inTurn(() => this.at(key, index - 1));
  }

  // written returns the version that an index has made. It looks just before the key's next change
  // first: that may still be in reach, and is not in the middle of the same transaction.
  /** @param {string} key @param {number} index @param {number} next */
  written(key, index, next) {
    return this.inTurn(async () => {
      for (const at of this.known(key, index) ? [index, next - 1] : [next - 1, index]) {
        const node = await this.at(key, at);
        if (node?.modifiedIndex === index) return node;
      }
      throw new Error('The member has no state with this value.');
    });
  }
}
