import { removed, rootOf } from '../api.js';
import { Tree as Loaded } from '../tree.js';
import { list, one } from './api.js';
import * as names from './names.js';

const { dirOf, prefixOf, top } = names;

// Tree is the v3 keys as far as they have been opened. The number beside a directory is that of all keys below.
export class Tree extends Loaded {
  names = names;
  hidden = undefined; // v3 has no such keys
  empty = 'There are no v3 keys. Once there is one, etcd 2.3 does not start on this data directory any more.';

  // openTop opens "/" as well, which most keys begin with, and what is alone in its directory.
  async openTop() {
    await super.openTop();
    const nodes = this.dirs.get(top)?.nodes ?? [];
    let next = nodes.find((node) => node.key === dirOf('/') || nodes.length === 1);
    for (let level = 0; level < 4 && next?.dir; level++) {
      if (!this.dirs.get(next.key)) await this.load(next.key);
      const inside = this.dirs.get(next.key)?.nodes;
      next = inside?.length === 1 ? inside[0] : undefined;
    }
  }

  /** @param {Root} root */
  async readRoot({ key, kind }) {
    if (kind === 'key') this.readAt(Number((await this.answerTo(() => one(key, { count_only: true }))).header.revision));
    else await this.load(key);
  }

  /** @param {string} name */
  rootsBelow(name) {
    return names.isDir(name) ? super.rootsBelow(name) : undefined;
  }

  /** @param {string} key @param {boolean} more */
  async read(key, more) {
    if (names.isDir(key)) await super.read(key, more);
  }

  /** @param {string} key @param {string} [from] */
  async list(key, from) {
    return { ...await list(prefixOf(key), from), dir: true };
  }

  /** @param {Change} event @param {string} dir */
  replay(event, dir, from = '') {
    if (event.node.key >= from && names.isBelow(event.node.key, dir)) this.changeIn(prefixOf(dir), event);
  }

  /** @param {Entry} node */
  countOf(node) {
    return node.count;
  }

  /** @param {Change} event */
  change(event) {
    const { key } = event.node;
    const root = rootOf(this, key);
    if (root?.kind !== 'dir') return;
    for (let end = prefixOf(root.key).length; ;) {
      this.changeIn(key.slice(0, end), event);
      end = key.indexOf('/', end) + 1;
      if (!end) break;
    }
  }

  // changeIn applies an event to a directory above its key.
  /** @param {string} prefix @param {Change} event */
  changeIn(prefix, event) {
    const dir = this.dirs.get(dirOf(prefix));
    const { key, modifiedIndex, createdIndex } = event.node;
    const slash = key.indexOf('/', prefix.length) + 1;
    const name = slash ? dirOf(key.slice(0, slash)) : key;
    if (!dir || modifiedIndex <= (dir.index ?? 0) || (dir.next && name >= dir.next)) return;
    const at = position(dir.nodes, name);
    const old = dir.nodes[at]?.key === name ? dir.nodes[at] : null;
    if (old && modifiedIndex <= (old.revision ?? old.modifiedIndex ?? 0)) return; // it was read after that
    const by = removed(event) ? -1 : createdIndex === modifiedIndex ? 1 : 0;
    /** @type {Entry} */
    const node = slash ? { key: name, dir: true, revision: modifiedIndex - 1, ...old } : { key, modifiedIndex };
    if (slash) node.count = old ? old.count && old.count + by : by || undefined;
    const gone = by < 0 && (!slash || !old || (node.count ?? Infinity) <= 0);
    if (gone) this.dirs.delete(name);
    dir.nodes.splice(at, old ? 1 : 0, ...(gone ? [] : [node]));
  }
}

// position is where a name is among sorted nodes, or belongs.
/** @param {Entry[]} nodes @param {string} name */
function position(nodes, name) {
  let low = 0;
  let high = nodes.length;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (nodes[middle].key < name) low = middle + 1;
    else high = middle;
  }
  return low;
}
