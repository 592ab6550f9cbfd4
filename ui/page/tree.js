// The tree as far as it has been opened. Directories come in parts, and follow the events.
import { codes, indexOf, list, removed, rootOf } from './api.js';
import * as names from './names.js';

const { base, endsWith, parent } = names;

const partSize = 1000;

// drawDelay is how many ms events are collected for one render. A render for each could not keep
// up with a busy server.
export const drawDelay = 100;

/** @param {string} key */
const isHidden = (key) => base(key).startsWith('_');

// Tree knows the directories that were loaded. It calls changed() after each change of rows(). roots
// are where the tree begins: the top, or the parts that the user may read.
export class Tree {
  /** @type {Names} */ names = names;
  /** @type {Map<string, Dir>} */ dirs = new Map();
  /** @type {Map<string, Promise<void>>} */ loading = new Map();
  /** @type {Set<string>} */ unsaved = new Set();
  /** @type {Set<string>} */ missing = new Set(); // roots
  /** @type {Row[] | null} */ listed = null;
  /** @type {number | null} */ timer = null;
  /** @type {boolean | undefined} */ hidden = false;
  index = 0; // of the store: what is shown is at least that new
  begun = false;
  fresh = false; // it was read since the last watch began; only v3 needs to know
  empty = 'There are no keys.';

  /** @param {Root[]} roots @param {() => void} changed */
  constructor(roots, changed) {
    this.roots = roots;
    this.told = changed;
  }

  get whole() {
    return this.roots[0]?.key === this.names.top;
  }

  changed() {
    this.listed = null;
    if (this.begun) this.told();
  }

  // changedSoon is changed for events, which may come by the thousand.
  changedSoon() {
    this.timer ??= setTimeout(() => {
      this.timer = null;
      this.changed();
    }, drawDelay);
  }

  // mark remembers whether a key has text that is not saved.
  /** @param {string} key @param {boolean} unsaved */
  mark(key, unsaved) {
    if (unsaved === this.unsaved.has(key)) return;
    this.unsaved[unsaved ? 'add' : 'delete'](key);
    this.changed();
  }

  // ask requests all directories on the way to a key at once, and returns the tree. begin waits
  // for the answers, and reports what has failed.
  ask(key = this.names.top) {
    if (this.whole) for (const crumb of this.names.crumbs(key)) this.load(crumb.key).catch(() => {});
    return this;
  }

  // begin loads what is shown first, with the place that the address says, and has it drawn at once.
  /** @param {string} [key] */
  async begin(key) {
    await this.openTop();
    if (key && key !== this.names.top) await this.reveal(key).catch(() => {}); // who shows the key says what is wrong
    this.begun = true;
    this.changed();
  }

  openTop() {
    return this.whole ? this.load(this.names.top) : this.readRoots();
  }

  async readRoots() {
    await Promise.all(this.roots.map((root) => this.readRoot(root)));
    this.listRoots();
    this.changed();
  }

  /** @param {Root} root */
  async readRoot(root) {
    try {
      if (root.kind === 'key') this.readAt(await indexOf(root.key));
      else await this.load(root.key);
      this.missing.delete(root.key);
    } catch (error) {
      if (![codes.notFound, codes.notADirectory].includes(error.code)) throw error;
      this.readAt(error.body.index);
      this.markMissing(root);
    }
  }

  // markMissing leaves an empty directory, which events can fill.
  /** @param {Root} root */
  markMissing({ key, kind }) {
    this.missing.add(key);
    if (kind !== 'key') this.dirs.set(key, { nodes: [], next: '', open: true });
  }

  listRoots() {
    const nodes = this.roots.filter(({ key, kind }) => kind !== 'stem' || !this.missing.has(key))
      .map(({ key }) => ({ key, dir: this.dirs.has(key), root: true }));
    this.dirs.set(this.names.top, { nodes, next: '', open: true, fixed: true });
  }

  // rootsBelow returns the roots that a directory leads to, if the user may not list that directory.
  /** @param {string} dir */
  rootsBelow(dir) {
    const { top, isBelow } = this.names;
    if (rootOf(this, dir)) return undefined;
    const nodes = this.dirs.get(top)?.nodes.filter(({ key }) => isBelow(key, dir)) ?? [];
    return nodes.length || dir === top ? nodes : undefined;
  }

  // readAt notes the index of a read. The watch begins after the oldest.
  /** @param {number} index */
  readAt(index) {
    this.index = Math.min(this.index || index, index);
  }

  // load reads a directory, or more of it, and nothing of a key that is none. Whoever asks for one that is being read waits for that.
  /** @param {string} key */
  load(key, more = false) {
    const reading = this.loading.get(key) ?? this.read(key, more).finally(() => this.loading.delete(key));
    this.loading.set(key, reading);
    return reading;
  }

  /** @param {string} key @param {boolean} more */
  async read(key, more) {
    const old = more ? this.dirs.get(key) : undefined;
    const part = await list(key, { after: old?.next, limit: partSize, hidden: this.hidden });
    this.readAt(part.index);
    if (!part.dir) {
      this.dirs.delete(key);
      return;
    }
    const nodes = old ? old.nodes.concat(part.nodes) : part.nodes;
    this.dirs.set(key, { nodes, next: part.next, open: true });
    this.changed();
  }

  /** @param {string} key */
  async toggle(key) {
    const dir = this.dirs.get(key);
    if (!dir) return this.load(key);
    dir.open = !dir.open;
    this.changed();
  }

  // reveal opens the directories above a key, as far as the user may, and the key if it is one.
  /** @param {string} key */
  async reveal(key) {
    const way = [];
    for (let dir = this.above(key); dir !== this.names.top; dir = this.above(dir)) way.unshift(dir);
    for (const dir of way) {
      const known = this.dirs.get(dir);
      if (!known) await this.load(dir);
      else known.open = true;
    }
    const own = this.dirs.get(key);
    if (own) own.open = true;
    else if (this.find(key)?.dir) await this.load(key);
    this.changed();
  }

  // reload reads every loaded directory again, after changes were missed.
  async reload() {
    const keys = [...this.dirs].filter(([key, dir]) => !dir.fixed && !this.find(key)?.root).map(([key]) => key);
    this.index = 0;
    if (!this.whole) await this.readRoots();
    for (const key of keys) {
      try {
        await this.load(key);
      } catch (error) {
        if (error.code !== codes.notFound) throw error;
        this.dirs.delete(key);
      }
    }
  }

  // rows lists what is shown, from the root, each with its level.
  rows() {
    if (!this.listed) this.addRows(this.names.top, 1, this.listed = []);
    return this.listed;
  }

  /** @param {string} key @param {number} level @param {Row[]} into */
  addRows(key, level, into) {
    const dir = this.dirs.get(key);
    if (!dir?.open) return;
    dir.nodes.forEach((node, i) => {
      const own = node.dir ? this.dirs.get(node.key) : undefined;
      const size = dir.next ? -1 : dir.nodes.length;
      into.push({ node, level, position: i + 1, size, open: own?.open, count: this.countOf(node, own) });
      if (own) this.addRows(node.key, level + 1, into);
    });
    if (dir.next) into.push({ more: key, level });
  }

  /** @param {Entry} node @param {Dir} [own] */
  countOf(node, own) {
    return own && !own.next ? own.nodes.length : node.count;
  }

  // apply takes an event. Directories that were not opened only change their counts.
  /** @param {Told} event */
  apply(event) {
    this.index = Math.max(this.index, event.index || event.node?.modifiedIndex || 0);
    if (!event.node || event.action === 'bookmark') return;
    const { key, dir, modifiedIndex, expiration } = event.node;
    if (isHidden(key) && !this.hidden) return;
    if (removed(event)) this.drop(key);
    else this.put({ key, dir, modifiedIndex, expiration }, !event.prevNode);
    if (!this.whole) this.applyToRoots(event);
    this.changedSoon();
  }

  /** @param {Change} event */
  applyToRoots(event) {
    const { key, dir } = event.node;
    for (const root of this.roots) {
      if (removed(event)) {
        if (endsWith(root.key, key)) this.markMissing(root);
      } else if (endsWith(key, root.key)) {
        this.missing.delete(root.key);
        if (key === root.key && !dir) this.dirs.delete(key);
      }
    }
    this.listRoots();
  }

  /** @param {string} key */
  drop(key) {
    const above = this.dirs.get(parent(key));
    if (above && !above.fixed) above.nodes = above.nodes.filter((n) => n.key !== key);
    if (!above) this.count(key, -1);
    for (const dir of this.dirs.keys()) if (dir === key || dir.startsWith(key + '/')) this.dirs.delete(dir);
  }

  /** @param {Entry} node @param {boolean} isNew */
  put(node, isNew) {
    const dir = parent(node.key);
    const above = this.dirs.get(dir);
    if (!above) {
      if (isNew) this.count(node.key, 1);
      // Directories come to be with what is in them, without an event of their own.
      if (dir !== '/' && !this.find(dir)) this.put({ key: dir, dir: true }, true);
      return;
    }
    if (above.fixed) return;
    const at = above.nodes.findIndex((n) => n.key >= node.key);
    if (at >= 0 && above.nodes[at].key === node.key) above.nodes[at] = { ...above.nodes[at], ...node };
    else if (at >= 0) above.nodes.splice(at, 0, node);
    else if (!above.next) above.nodes.push(node);
  }

  // count keeps the number beside a closed directory right, or takes it away where it cannot be known.
  /** @param {string} key @param {number} by */
  count(key, by) {
    const dir = this.find(parent(key));
    if (dir) {
      if (dir.count !== undefined) dir.count += by;
      return;
    }
    for (let up = parent(key); up !== '/'; up = parent(up)) {
      const shown = this.find(up);
      if (shown) {
        shown.count = undefined;
        return;
      }
    }
  }

  // above returns the directory that lists a key in this tree.
  /** @param {string} key */
  above(key) {
    const [root, dir] = [rootOf(this, key), this.names.parent(key)];
    if (!root || root.key === key) return this.names.top;
    return rootOf({ names: this.names, roots: [root] }, dir) ? dir : root.key; // v3's may end within a name
  }

  /** @param {string} key */
  find(key) {
    return this.dirs.get(this.above(key))?.nodes.find((n) => n.key === key);
  }
}
