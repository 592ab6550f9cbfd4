// Items are the keys that a copy or an import writes: {name, bytes, ttl} or {name, dir, ttl}.
// The name is relative to the directory that the item comes from. The page refuses what it would not
// read as `pando import` does; test/program/browser/testdata/imports.txt compares the two.
import { flatten, nodeIn } from './answers.js';
import { decode } from './api.js';
import { toName } from './escapes.js';
import { stored } from './json.js';
import { fromText } from './names.js';
import { left } from './text.js';

// forms are the fields of an entry that the page understands. Other fields are remarks, unless they
// may have been meant to change the key. Consul's lists have flags, and values in base64.
/** @type {Record<string, RegExp>} */
const forms = {
  key: /^/, key64: /^([\w+/]{4})*([\w+/]{2}[\w+/=]=)?$/, value: /^/, value64: /^[\w+/=]*$/, dir: /^(true|false|)$/, nodes: /^(\[|$)/,
  ttl: /^-?[1-8]?\d{0,9}(\.0+)?$/, expiration: /^(\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d))?$/, lease: /^-?\d*$/,
};
const meaningful = /ttl|tll|tlt|expir|lease|val|dir|node|child|key|encod|64|^flags$/i;

/** @param {any} entry */
const ttlOf = (entry) => (entry.ttl > 0 ? Number(entry.ttl) : left(entry));

/** @param {any} entry */
const nameIn = ({ key, key64 }) => (key64 ? toName(atob(stored(key64))) : stored(key));

/** @type {(entry: any, i: number, v3: boolean) => Named} */
function itemOf(entry, i, v3) {
  const complete = [entry?.value, entry?.value64, entry?.dir].some((field) => field !== undefined);
  for (const [field, content] of Object.entries(entry ?? {})) {
    const isRemark = (complete && !meaningful.test(field)) || /^(created|modified)Index$/.test(field);
    const understood = Object.hasOwn(forms, field) ? forms[field].test(stored(content)) : isRemark;
    if (!understood) throw new Error(`The page cannot read “${field}” in entry ${i + 1}. Try pando import.`);
  }
  if (!entry?.key || typeof entry.key === 'object') throw new Error(`Entry ${i + 1} of the list has no key.`);
  const [name, value] = [nameIn(entry), stored(entry.value)];
  const dir = stored(entry.dir) === 'true' || entry.nodes?.length > 0;
  if ([dir, value, entry.value64].filter(Boolean).length > 1) throw new Error(`${name} may have only one of dir, value and value64.`);
  // Whether `pando import --v3` keeps such escapes depends on the rest of the list.
  if (v3 && value !== stored(entry.value, String)) throw new Error(`The value of ${name} has escapes. Write it as a string, or use pando import.`);
  const ttl = ttlOf(entry);
  return dir ? { name, dir, ttl } : { name, ttl, bytes: decode({ ...entry, value, value64: entry.value64 || undefined }).bytes };
}

// itemsOf lists entries and the nodes in them. Writing a key creates its directories, so a directory
// is an item only if it is empty or expires.
/** @param {KeyNode[]} entries */
export const itemsOf = (entries, v3 = false) => entries.flatMap(flatten).flatMap((entry, i) => {
  const item = itemOf(entry, i, v3);
  return entry.nodes?.length && !item.ttl ? [] : [item];
});

// itemsBelow lists what is below a node of the v2 API, after the node itself if that expires or is empty.
/** @param {KeyNode} root */
export function itemsBelow(root) {
  const { dir, nodes } = root;
  if (stored(dir) !== 'true' && !nodes) throw new Error('This file has a single key, or names in another spelling. Try pando import.');
  const top = nameIn(root).replace(/\/$/, '');
  const below = itemsOf(nodes ?? []).map((item) => {
    if (top && !item.name.startsWith(top + '/')) throw new Error(`${item.name} is not below ${top}.`);
    return { ...item, name: item.name.slice(top.length) };
  });
  const ttl = ttlOf(root);
  return ttl || !below.length ? [{ name: '', dir: true, ttl }, ...below] : below;
}

// itemsIn reads a file: what `pando export` or curl saved, a list of {key, value}, or nested names.
/** @type {(json: any, v3?: boolean) => Named[]} */
export function itemsIn(json, v3) {
  if (Array.isArray(json)) return itemsOf(json, v3);
  return nodeIn(json) ? itemsBelow(nodeIn(json)) : nested('', json);
}

/** @type {(name: string, value: unknown) => Named[]} */
function nested(name, value) {
  if (!value || typeof value !== 'object' || Array.isArray(value)) {
    return [{ name, bytes: new TextEncoder().encode(stored(value)) }];
  }
  const inner = Object.entries(value);
  if (!inner.length && name) return [{ name, dir: true }];
  return inner.flatMap(([key, child]) => {
    if (/^\/*$|(^|\/)\.\.?(\/|$)/.test(key)) throw new Error(`${name}/${key}: a name cannot be . or .. or empty.`);
    return nested(name + fromText(key), child);
  });
}
