// What a role's grants are called. An empty version stands for both APIs.
import { visible } from '../escapes.js';

/** @type {(spelling: Pick<Api, 'names' | 'version'>, grant: Grant) => string} */
export function patternOf({ names, version }, { key, prefix, end }) {
  if (end) return visible(`[${names.title(key)}, ${end === '\0' ? '…' : names.title(end)})`);
  if (prefix && !key && version === 'v2') return '/*';
  return visible(names.title(key)) + (prefix ? '*' : '');
}

/** @type {(spelling: Pick<Api, 'names' | 'version'>, grant: Grant) => string} */
export function inWords({ names, version }, { key, prefix, end }) {
  const name = visible(names.title(key));
  if (end === '\0') return `all keys from ${name} on`;
  if (end) return `all keys from ${name} up to, but not including, ${visible(names.title(end))}`;
  if (prefix && !key) return 'all keys';
  if (version === 'v2' && !key.startsWith('/')) return 'no key, because paths begin with /';
  if (!prefix) return version === 'v2' ? `the key or directory ${name}` : `only the key ${name}`;
  const dir = name.slice(0, -1);
  if (!version || !dir || !key.endsWith('/')) return `all keys that begin with ${name}`;
  return version === 'v2' ? `${name} and all keys below it` : `all keys below ${dir}, not ${dir} itself`;
}
