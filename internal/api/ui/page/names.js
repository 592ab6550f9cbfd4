// The names of keys of the v2 API, as the page needs them. v3/names.js has functions of the same names.
import { forURL, toBytes, toName, visibleName } from './escapes.js';

export const home = '#';
export const access = '#access';
export const top = '/';

/** @type {Rename} */
export const parent = (key) => key.slice(0, key.lastIndexOf('/')) || '/';
/** @type {Rename} */
export const base = (key) => key.slice(key.lastIndexOf('/') + 1);

// title is a key as people read it.
/** @type {Rename} */
export const title = visibleName;

// typed is a key as people enter it, without escapes.
/** @type {Rename} */
export const typed = (key) => key;

// asBytes and fromBytes convert between a name and its bytes, with one character for each byte.
/** @type {Rename} */
export const asBytes = (key) => toBytes(key);
/** @type {Rename} */
export const fromBytes = (bytes) => fromText(toName(bytes));

// hasDots reports whether a path has the name . or .., which a browser would resolve in a URL.
/** @param {string} path */
export const hasDots = (path) => /\/\.\.?(\/|$)/.test(path);

// encode is encodeURIComponent, which throws at a name that is not UTF-8.
/** @type {Rename} */
export const encode = (text) => (/\p{Surrogate}/u.test(text) ? forURL(toBytes(text)) : encodeURIComponent(text));

// link is the address of a key within this page.
/** @type {Rename} */
export const link = (key) => '#' + key.split('/').map(encode).join('/');
/** @type {(text: string, values?: boolean) => string} */
export const searchLink = (text, values) => `#${values ? 'values' : 'search'}=${encode(text)}`;

// unescape reads an address. If that was typed by hand, a % may stand for itself.
/** @type {Rename} */
export function unescape(text) {
  if (/%(?![\da-f]{2})/i.test(text)) return text;
  return toName(toBytes(text).replace(/%(..)/g, (_, code) => String.fromCharCode(parseInt(code, 16))));
}

// place is what an address says: {key}, {search, values}, {access}, or nothing.
/** @type {(hash: string) => Place} */
export function place(hash) {
  if (hash === access) return { access: true };
  const text = unescape(hash.slice(1));
  if (/^(search|values)=/.test(text)) return { search: text.slice(7), values: text.startsWith('values') };
  return text.startsWith('/') ? { key: fromText(text) } : {};
}

// What people enter is a path, or a part of a name.
/** @param {string} text */
export const isPath = (text) => text.startsWith('/');
/** @type {Rename} */
export const fromText = (text) => '/' + text.split('/').filter(Boolean).join('/');

// ofShare is the directory that the server means by the path of a share.
/** @type {Rename} */
export const ofShare = (path) => path;

// inside is the name by which a directory is read: who may read /app/* only may read /app/, not /app.
/** @type {Rename} */
export const inside = (dir) => (dir.endsWith('/') ? dir : dir + '/');
/** @param {string} key @param {string} dir */
export const isBelow = (key, dir) => key.startsWith(inside(dir));

// within is the title of a key below a directory, without that of the directory.
/** @param {string} key @param {string} dir */
export const within = (key, dir) => title(key.slice(inside(dir).length));

// endsWith reports whether a key has ended when another did: a directory takes all below with it.
/** @param {string} key @param {string} ended */
export const endsWith = (key, ended) => ended === key || isBelow(key, ended);

// crumbs are the directories above a key, and the key, as parts of its title.
/** @param {string} key */
export function crumbs(key) {
  const parts = key.split('/').slice(1).filter(Boolean);
  const last = parts.length - 1;
  return [{ text: '/', key: top }, ...parts.map((part, i) => (
    { text: title(part) + (i < last ? '/' : ''), key: '/' + parts.slice(0, i + 1).join('/') }))];
}
