// Items are the keys that a copy or an import writes: {name, bytes, ttl} or {name, dir, ttl}.
// The name is relative to the directory that the item comes from, and begins with a slash.
import { nodeIn } from './answers.js';
import { decode } from './api.js';
import { left } from './text.js';

/** @param {string} dir @param {string} name */
const join = (dir, name) => dir + (name.startsWith('/') ? name : '/' + name);

// flatten lists a node of the v2 API and all nodes below it, parents first.
/** @type {(node: KeyNode) => KeyNode[]} */
export const flatten = (node) => [node, ...(node.nodes ?? []).flatMap(flatten)];

/** @type {(name: string, node: any, ttl?: number) => Named} */
const itemOf = (name, node, ttl) => (
  node.dir ? { name, dir: true, ttl } : { name, bytes: decode(node).bytes, ttl });

// itemsBelow lists what is below a node of the v2 API. Writing a key creates its directories, so
// a directory is an item only if it is empty or expires.
/** @param {KeyNode} root */
export function itemsBelow(root) {
  const top = root.key === '/' ? '' : root.key || '';
  return flatten(root).slice(1)
    .filter((node) => !node.nodes?.length || node.expiration)
    .map((node) => itemOf(node.key.slice(top.length), node, left(node)));
}

// itemsIn reads a file: what `pando export` or curl saved, a list of {key, value}, or nested names.
/** @type {(json: any) => Named[]} */
export function itemsIn(json) {
  if (!json || typeof json !== 'object') {
    throw new Error('There should be names with values, or a list of keys with values.');
  }
  if (nodeIn(json)) return itemsBelow(nodeIn(json));
  if (!Array.isArray(json)) return nested('', json);
  return json.map((entry, i) => {
    if (!entry?.key) throw new Error(`Entry ${i + 1} of the list has no key.`);
    return itemOf(join('', String(entry.key)), { ...entry, value: plain(entry.value) }, entry.ttl);
  });
}

/** @param {unknown} value */
function plain(value) {
  if (value === null || value === undefined) return '';
  return typeof value === 'string' ? value : JSON.stringify(value);
}

/** @type {(name: string, value: unknown) => Named[]} */
function nested(name, value) {
  if (!value || typeof value !== 'object' || Array.isArray(value)) {
    return [itemOf(name, { value: plain(value) })];
  }
  const inner = Object.entries(value);
  if (!inner.length && name) return [{ name, dir: true }];
  return inner.flatMap(([key, child]) => nested(join(name, key), child));
}
