// The names of keys of the v3 API. A key is bytes: here it is a string with one character for each, so that strings sort as the
// server sorts keys. Keys have no directories; the page makes one of all keys that begin alike up to a "/". The name of a
// directory is that beginning with a character behind it that no byte can be.
import { control } from '../api.js';
import { readable, toBytes, toText } from '../escapes.js';
import { encode, unescape } from '../names.js';

const all = '\u0100';

export const home = '#v3';
export const access = '#v3-access';
export const top = all;

/** @type {Rename} */
export const dirOf = (prefix) => prefix + all;
/** @param {string} name */
export const isDir = (name) => name.endsWith(all);
/** @type {Rename} */
export const prefixOf = (dir) => dir.slice(0, -1);

// end is the first key behind all that begin with a prefix; a byte of 0 stands for the end of all keys.
/** @type {Rename} */
export function end(prefix) {
  const kept = prefix.replace(/\xff+$/, '');
  return kept ? kept.slice(0, -1) + String.fromCharCode(kept.charCodeAt(kept.length - 1) + 1) : '\0';
}

/** @type {Rename} */
const above = (name) => (isDir(name) ? name.slice(0, -2) : name).replace(/[^/]*$/, '');
/** @type {Rename} */
export const parent = (name) => dirOf(above(name));

// commonDirectory is the prefix of the deepest directory that has all items.
/** @param {{key: string}[]} items */
export function commonDirectory(items) {
  let prefix = items[0]?.key ?? '';
  for (const { key } of items) while (!key.startsWith(prefix)) prefix = prefix.slice(0, -1);
  return prefix.slice(0, prefix.lastIndexOf('/') + 1);
}

// textOf returns the text that bytes are, null if they are none.
/** @param {string | Uint8Array} bytes */
export function textOf(bytes) {
  const text = toText(bytes);
  return text === null || control.test(text) ? null : text;
}

/** @type {Rename} */
export const asBytes = (name) => (isDir(name) ? prefixOf(name) : name);
/** @type {Rename} */
export const fromBytes = (bytes) => bytes;

/** @type {Rename} */
const escape = (key) => key.replace(/[^\w./:@~-]/g, (c) => '%' + c.charCodeAt(0).toString(16).padStart(2, '0'));

// A prefix that ends within a name gets a star: /app* has /apple too.
/** @type {Rename} */
const starOf = (name) => (isDir(name) && /[^/]$/.test(prefixOf(name)) ? '*' : '');
/** @type {Rename} */
export const title = (name) => readable(asBytes(name)) + starOf(name);
/** @type {Rename} */
export const base = (name) => readable(asBytes(name).slice(above(name).length)) || '(no name)';

// typed is a name as people enter it, without escapes if it is text.
/** @type {Rename} */
export const typed = (name) => textOf(asBytes(name)) ?? title(name);

// An address has every unusual byte as %xx. That of a directory ends with a star.
/** @type {Rename} */
export const link = (name) => `#v3=${escape(asBytes(name))}${isDir(name) ? '*' : ''}`;
/** @type {Names['searchLink']} */
export const searchLink = (text, values) => `#v3-${values ? 'values' : 'search'}=${encode(text)}`;

/** @type {Names['place']} */
export function place(hash) {
  if (hash === access) return { access: true };
  if (/^#v3-(search|values)=/.test(hash)) return { search: unescape(hash.slice(11)), values: hash.startsWith('#v3-values') };
  if (!hash.startsWith('#v3=')) return {};
  const star = hash.endsWith('*');
  const text = hash.slice(4, star ? -1 : undefined);
  const key = toBytes(text).replace(/%([0-9a-f]{2})/gi, (_, code) => String.fromCharCode(parseInt(code, 16)));
  return key || star ? { key: star ? dirOf(key) : key } : {};
}

/** @type {Names['isPath']} */
export const isPath = (text) => text.includes('/');
/** @type {Rename} */
export const fromText = (text) => toBytes(text);
/** @type {Rename} */
export const ofShare = (path) => dirOf(toBytes(path + '/'));
/** @type {Rename} */
export const inside = (dir) => dir;
/** @type {Names['isBelow']} */
export const isBelow = (key, dir) => key !== '' && isDir(dir) && key.startsWith(prefixOf(dir));
/** @type {Names['within']} */
export const within = (key, dir) => title(key.slice(dir.lastIndexOf('/') + 1)) || '(no name)';
/** @type {Names['endsWith']} */
export const endsWith = (key, ended) => key === ended;

/** @type {Names['crumbs']} */
export function crumbs(name) {
  const parts = [{ text: 'all keys: ', key: top }];
  const key = asBytes(name);
  for (let from = 0, to; from < key.length; from = to) {
    to = key.indexOf('/', from) + 1 || key.length;
    const part = to < key.length ? dirOf(key.slice(0, to)) : name;
    parts.push({ text: readable(key.slice(from, to)) + starOf(part), key: part });
  }
  return parts;
}
