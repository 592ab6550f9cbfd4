// The tree as far as it has been opened. Directories come in parts, and follow the events.
import { indexOf, isAbsent, list, removed, rootOf, session } from './api.js';
import * as names from './names.js';

const { base, endsWith, parent } = names;

const partSize = 1000;
const maxUnasked = 50000; // entries of a directory that are loaded to reach a key
const [kept, maxKept] = [1000, 100000]; // recent events: always, and while a directory is being read

// drawDelay is how many ms events are collected for one render. A render for each could not keep
// up with a busy server.
export const drawDelay = 100;

// withHidden is the query of the page's address while hidden keys are shown, so that a reload keeps that choice.
export const withHidden = '?hidden';

/** @param {string} key */
const isHidden = (key) => base(key).startsWith('_');

// Tree knows the directories that were loaded. It calls changed() after each change of rows(). roots
// are where the tree begins: the top, or the parts that the user may read.
export class Tree {
  /** @type {Names} */ names = names;
  /** @type {Map<string, Dir>} */ dirs = new Map();
  /** @type {Map<string, Promise<void>>} */ loading = new Map();
  /** @type {Change[]} */ recent = []; // events that may have overtaken a read
  /** @type {Set<string>} */ missing = new Set(); // roots
  /** @type {Set<(nothing: null) => void>} */ unanswered = new Set(); // each function gives up one read
  /** @type {Row[] | null} */ listed = null;
  /** @type {number | null} */ timer = null;
  /** @type {boolean | undefined} */ hidden = !session.restricted && location.search === withHidden;
  /** @type {string | undefined} */ cluster; // its ID, according to the last watch
  index = 0; // of the store: what is shown is at least that new
  since = 0; // recent has all events after this index; 0 until the watch begins
  stale = false; // the next watch needs a reload first
  reloading = 0; // reloads that are under way
  begun = false;
  empty = 'There are no keys to show.';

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

  // ask requests all directories on the way to a key at once, and returns the tree. begin waits
  // for the answers, and reports what has failed.
  ask(key = this.names.top) {
    if (this.whole) for (const crumb of this.names.crumbs(key)) this.load(crumb.key).catch(() => {});
    return this;
  }

  // begin loads what is shown first, with the place that the address says. The caller has it drawn.
  /** @param {string} [key] */
  async begin(key) {
    await this.openTop();
    if (key && key !== this.names.top) await this.openWay(key).catch(() => {}); // who shows the key says what is wrong
    this.begun = true;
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
      if (root.kind === 'key') this.readAt(await this.answerTo(() => indexOf(root.key)));
      else await this.load(root.key);
      this.missing.delete(root.key);
    } catch (error) {
      if (!isAbsent(error)) throw error;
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

  /** @param {string} key */
  covers(key) {
    return !!(rootOf(this, key) || this.rootsBelow(key));
  }

  // readAt notes the index of a read. The watch begins after the oldest.
  /** @param {number} index */
  readAt(index) {
    if (!this.since) this.index = Math.min(this.index || index, index);
  }

  // forgetEvents prepares for another watch, which begins after the oldest of the following reads.
  forgetEvents() {
    Object.assign(this, { since: 0, recent: [] });
  }

  // answerTo waits for a read. A reload sends the read again, because its server may be gone or silent.
  /** @template T @param {() => Promise<T>} read @returns {Promise<T>} */
  async answerTo(read) {
    /** @type {T | null} */
    const answer = await new Promise((resolve, reject) => {
      this.unanswered.add(resolve);
      read().then(resolve, reject).finally(() => this.unanswered.delete(resolve));
    });
    return answer ?? this.answerTo(read);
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
    const ask = () => this.answerTo(() => this.list(key, old?.next));
    let part = await ask();
    if (part.index < this.since) part = await ask();
    this.readAt(part.index);
    if (!part.dir) {
      this.dirs.delete(key);
      return;
    }
    const nodes = old ? old.nodes.concat(part.nodes) : part.nodes;
    this.dirs.set(key, { nodes, next: part.next, open: this.dirs.get(key)?.open ?? true, index: (old ?? part).index });
    for (const event of this.recent) if (event.node.modifiedIndex > part.index) this.replay(event, key, old?.next);
    if (!this.reloading) this.changed(); // a directory that shrinks for a moment would lose its scroll position
  }

  /** @type {(key: string, after?: string) => ReturnType<typeof list>} */
  async list(key, after) {
    const part = await list(key, { after, limit: partSize, hidden: this.hidden });
    for (const node of part.nodes) node.revision = part.index;
    return part;
  }

  /** @param {string} key */
  async toggle(key) {
    const dir = this.dirs.get(key);
    if (!dir) return this.load(key);
    dir.open = !dir.open;
    this.changed();
  }

  // reveal is openWay, and also loads each directory on the way up to the entry that leads to the key.
  /** @param {string} key */
  async reveal(key) {
    await this.openWay(key);
    for (let name = key; name !== this.names.top; name = this.above(name)) await this.loadUpTo(this.above(name), name);
    await this.openWay(key);
  }

  /** @param {string} key of a directory @param {string} last the entry that it has to reach */
  async loadUpTo(key, last) {
    /** @param {Dir} [dir] */
    const fallsShort = (dir) => dir?.next && dir.nodes.length < maxUnasked && (dir.nodes.at(-1)?.key ?? '') < last;
    while (fallsShort(this.dirs.get(key))) await this.load(key, true);
  }

  // openWay opens the directories above a key, as far as the user may, and the key if it is one.
  /** @param {string} key */
  async openWay(key) {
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

  // reload reads every loaded directory again, as far as it was loaded, or only its first part.
  async reload(onlyFirstParts = false) {
    const loaded = [...this.dirs].filter(([, dir]) => !dir.fixed);
    for (const giveUp of this.unanswered) giveUp(null);
    this.reloading++;
    try {
      await Promise.allSettled(loaded.map(([key]) => this.loading.get(key)));
      if (!this.whole) await this.readRoots();
      for (const [key, dir] of loaded) await this.readAgain(key, onlyFirstParts ? '' : dir.nodes.at(-1)?.key);
    } finally {
      this.reloading--;
      this.changed();
    }
  }

  /** @param {string} key @param {string} last the entry that it has to reach */
  async readAgain(key, last = '') {
    try {
      if (!this.find(key)?.root) await this.load(key);
      await this.loadUpTo(key, last);
    } catch (error) {
      if (!isAbsent(error)) throw error;
      this.dirs.delete(key);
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
    const { key, dir, modifiedIndex, createdIndex } = event.node;
    const node = { key, dir, modifiedIndex, createdIndex }; // a value would take too much memory
    this.recent.push({ action: event.action, node, prevNode: event.prevNode && node });
    if (this.recent.length > (this.loading.size ? maxKept : 2 * kept)) {
      this.recent = this.recent.slice(-kept);
      this.since = this.recent[0].node.modifiedIndex;
    }
    this.change(event);
    this.changedSoon();
  }

  // replay applies an event to a part that it has overtaken. In v2, an entry ignores an event that it has seen.
  /** @type {(event: Change, dir: string, from?: string) => void} */
  replay(event) {
    this.change(event);
  }

  /** @param {Change} event */
  change(event) {
    const { key } = event.node;
    if (removed(event)) for (const dir of this.dirs.keys()) if (endsWith(dir, key)) this.dirs.delete(dir);
    for (let name = key, counts = true; name !== '/'; name = parent(name)) {
      const dir = this.dirs.get(parent(name));
      const listed = !!this.hidden || !isHidden(name);
      if (listed && dir && !dir.fixed) changeEntry(dir, name, event, counts);
      counts = listed;
    }
    if (!this.whole) this.applyToRoots(event);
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

// changeEntry applies an event to the entry of its key, or of a directory above the key. Directories
// come to be with what is in them, without an event of their own. counts is false if the key is, or
// lies in, a hidden child of the entry.
/** @param {Dir} dir @param {string} name @param {Change} event @param {boolean} counts */
function changeEntry({ nodes, next, index = 0 }, name, event, counts) {
  const { key, dir, modifiedIndex: revision } = event.node;
  const old = nodes.find((node) => node.key === name);
  if (revision <= (old?.revision ?? index)) return;
  const added = removed(event) ? -1 : Number(!event.prevNode);
  if (!old) {
    const at = nodes.findIndex((node) => node.key > name);
    const entry = { key: name, dir: dir || name !== key, count: Number(name !== key && counts), revision };
    if (added > 0 && (at >= 0 || !next)) nodes.splice(at < 0 ? nodes.length : at, 0, entry);
    return;
  }
  old.revision = revision;
  if (!counts) return;
  if (name === key && added < 0) nodes.splice(nodes.indexOf(old), 1);
  else if (name === key) Object.assign(old, { dir, count: old.dir ? old.count : 0 });
  else if (name === parent(key) && old.count !== undefined) old.count += added;
  else if (added > 0) old.count = undefined; // the directory in between may be new
}
