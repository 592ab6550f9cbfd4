// How values, sizes and times are written.
import { now } from './api.js';

export const maxShown = 1 << 20; // bytes of a value that is shown; longer ones can be downloaded
export const hiddenNote = 'Names that begin with _ are left out: only the role root may list them.';

// actions are the words for what events and records have done to a key.
/** @type {Record<string, string>} */
export const actions = {
  set: 'set', put: 'set', create: 'created', update: 'changed', compareAndSwap: 'changed',
  delete: 'removed', compareAndDelete: 'removed', expire: 'expired', refresh: 'TTL renewed',
  revoke: 'lease revoked', 'lease-end': 'lease ended',
};

/** @param {number} n */
export function size(n) {
  if (n < 1024) return n === 1 ? '1 byte' : `${n} bytes`;
  const i = Math.min(3, Math.floor(Math.log2(n) / 10));
  return `${(n / 1024 ** i).toFixed(1)} ${['', 'KiB', 'MiB', 'GiB'][i]}`;
}

/** @param {number} n */
export const keyCount = (n) => (n === 1 ? '1 key' : `${n} keys`);

/** @param {Content} a @param {Content} b */
export const sameBytes = ({ bytes: a }, { bytes: b }) => (
  a === b || (!!a && a.length === b?.length && a.every((byte, i) => byte === b[i])));

/** @param {number} seconds */
export function brief(seconds) {
  if (seconds < 1e-3) return `${Math.round(seconds * 1e6)} µs`;
  return seconds < 1 ? `${(seconds * 1e3).toFixed(1)} ms` : `${seconds.toFixed(1)} s`;
}

// duration writes seconds with their two largest units.
/** @param {number} seconds */
export function duration(seconds) {
  /** @type {[number, string][]} */
  const units = [[86400, 'd'], [3600, 'h'], [60, 'min'], [1, 's']];
  const i = units.findIndex(([n]) => seconds >= n);
  if (i < 0) return '0 s';
  const [unit, name] = units[i];
  const rest = units[i + 1] ? Math.floor((seconds % unit) / units[i + 1][0]) : 0;
  return `${Math.floor(seconds / unit)} ${name}` + (rest ? ` ${rest} ${units[i + 1][1]}` : '');
}

// left is how many seconds a node still has; 0 if it is permanent. A key that is about to go has one.
/** @param {Entry} node */
export function left(node) {
  return node.expiration ? Math.max(1, Math.ceil((Date.parse(node.expiration) - now()) / 1000)) : 0;
}

// renewalPause is after how many ms the page reads a TTL again. A refresh, which may also add a TTL, makes no event.
/** @param {Entry} node */
export const renewalPause = (node) => 1000 * Math.min(30, node.expiration ? Math.max(2, left(node) / 4) : Infinity);

const hexShown = 64 << 10;

/** @param {Uint8Array} bytes */
export function hex(bytes) {
  const rows = [];
  for (let at = 0; at < Math.min(bytes.length, hexShown); at += 16) {
    const part = [...bytes.subarray(at, at + 16)];
    const codes = part.map((b) => b.toString(16).padStart(2, '0')).join(' ').padEnd(47);
    const letters = part.map((b) => (b > 31 && b < 127 ? String.fromCharCode(b) : '.')).join('');
    rows.push(`${at.toString(16).padStart(8, '0')}  ${codes}  ${letters}`);
  }
  return rows.join('\n') + (bytes.length > hexShown ? '\n…' : '');
}

// tokensOf cuts up a JSON object or list; null: the text is none. Names and values stay as they are
// written: a number may have more digits than JavaScript keeps.
/** @param {string} text */
export function tokensOf(text) {
  if (!/^\s*[[{]/.test(text)) return null;
  try {
    JSON.parse(text);
    return text.match(/"[^"\\]*(?:\\.[^"\\]*)*"|[[\]{},:]|[^\s[\]{},:"]+/g);
  } catch {
    return null;
  }
}

// compact puts JSON on one line. Like pretty, it returns undefined for other text.
/** @param {string} text */
export const compact = (text) => tokensOf(text)?.join('');

const maxIndent = 32; // levels

// pretty indents JSON.
/** @param {string} text */
export function pretty(text) {
  let level = 0;
  return tokensOf(text)?.map((token, i, all) => {
    const opened = all[i - 1] === '{' || all[i - 1] === '[';
    const closes = token === '}' || token === ']';
    level += Number(opened) - Number(closes);
    const breaks = opened !== closes || all[i - 1] === ',';
    return (breaks ? '\n' + '  '.repeat(Math.min(level, maxIndent)) : '') + (token === ':' ? ': ' : token);
  }).join('');
}
