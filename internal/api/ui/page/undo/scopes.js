// What an undo can be about, and how that is written for people and for the command line.
import { forShell, readable, toBytes, toName } from '../escapes.js';
import { commonDirectory, dirOf, end, isDir, prefixOf } from '../v3/names.js';
import { above } from './past.js';
import { byKey } from './plan.js';

// scopeOf is the scope of a key or directory that the page shows.
/** @type {(api: Api, name: string) => Scope} */
export function scopeOf(api, name) {
  if (api.version === 'v2') return { key: toBytes(name) };
  return isDir(name) ? { key: prefixOf(name), prefix: true } : { key: name };
}

// nameOf is the reverse of scopeOf.
/** @type {(api: Api, scope: Scope) => string} */
export const nameOf = (api, { key, prefix }) => (api.version === 'v2' ? toName(key) : prefix ? dirOf(key) : key);

// changedBy is what a line of the history has changed. It is null for a range that is no prefix,
// and for a key of which only the beginning was recorded.
/** @type {(line: Line) => Scope | null} */
export function changedBy(line) {
  const key = toBytes(line.key, line.key64);
  if (line.truncated) return null;
  if (!line.rangeEnd) return { key };
  const prefix = key === '\0' ? '' : key;
  return toBytes(line.rangeEnd, line.rangeEnd64) === end(prefix) ? { key: prefix, prefix: true } : null;
}

/** @type {(api: Api, outer: Scope, inner: Scope) => boolean} */
export function covers(api, outer, inner) {
  if (api.version === 'v2') return (inner.key + '/').startsWith(outer.key.replace(/\/?$/, '/'));
  return outer.prefix ? inner.key.startsWith(outer.key) : !inner.prefix && inner.key === outer.key;
}

// choices are the scopes in which a line can be undone while another is shown, the narrower first.
/** @type {(api: Api, line: Line, shown: Scope) => Scope[]} */
export function choices(api, line, shown) {
  const changed = changedBy(line);
  if (!changed) return [shown];
  if (!covers(api, changed, shown)) return [changed, shown];
  return covers(api, shown, changed) ? [shown] : [shown, changed];
}

// around returns the nearest directory that has all of some scopes.
/** @type {(api: Api, parts: Scope[]) => Scope} */
export function around(api, parts) {
  const dir = commonDirectory(parts);
  return api.version === 'v2' ? { key: dir.slice(0, -1) || '/' } : { key: dir, prefix: true };
}

// outermostOf returns a function that finds the widest of some scopes that covers another. There may be thousands.
/** @type {(api: Api, parts: Scope[]) => (inner: Scope) => Scope | undefined} */
export function outermostOf(api, parts) {
  const [named, wide] = [byKey(parts), parts.filter(({ key, prefix }) => prefix || key === '/')];
  return (inner) => wide.find((outer) => covers(api, outer, inner))
    ?? named.get((api.version === 'v2' && above(inner.key).find((dir) => named.has(dir))) || inner.key);
}

// joined makes one scope of several distinct ones. A prefix has to come before the prefixes that it covers.
/** @type {(api: Api, parts: Scope[]) => Scope} */
export function joined(api, parts) {
  const outermost = outermostOf(api, parts);
  const [first, ...also] = parts.filter((part) => outermost(part) === part);
  return also.length ? { ...first, also } : first;
}

/** @type {(scope: Scope) => string} */
export function titleOf({ key, prefix, also, unlisted }) {
  if (unlisted) return `the transaction of ${titleOf({ key, prefix })}`;
  if (also) return `${titleOf({ key, prefix })} and ${also.length > 1 ? `${also.length} more` : titleOf(also[0])}`;
  if (!prefix) return readable(key);
  return key ? readable(key) + '*' : 'everything';
}

// commandFor returns the command that undoes a scope. The command line knows only directories, takes
// "/" for all keys and cannot have a byte of 0, so for v3 keys it may be wider than the scope.
/** @type {(api: Api, scope: Scope, before: number) => {command: string, wider: boolean}} */
export function commandFor(api, scope, before) {
  const { key, prefix } = scope.also ? around(api, [scope, ...scope.also]) : scope;
  const v3 = api.version === 'v3';
  const cut = prefix || key.includes('\0');
  const dir = (cut ? key.split('\0')[0].replace(/[^/]*$/, '') : key) || '/';
  const endpoint = new URL('..', location.href).href.slice(0, -1);
  const words = ['pando', 'undo', '--endpoints', toBytes(endpoint), '--before', String(before)];
  if (v3) words.push('--v3');
  if (dir.startsWith('-')) words.push('--');
  const covered = v3 && dir === '/' ? '' : dir;
  return { command: [...words, dir].map(forShell).join(' '), wider: !!scope.also || covered !== key || (v3 && !prefix) };
}
