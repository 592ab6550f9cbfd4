// What the v2 API knows about a key besides its own node: the TTLs of its directories, and whether it is
// shared. It is loaded on first use.
import { flatten } from './answers.js';
import { asDir, codes } from './api.js';
import { forURL, toBytes } from './escapes.js';
import { above, moment, nodeAt, pathInV2 } from './undo/past.js';
import { scopeOf } from './undo/scopes.js';

/**
 * @typedef {object} Surroundings names each key by its bytes
 * @property {string[]} files the keys with a value in or above a shared directory
 * @property {(key: string) => boolean} isShared
 * @property {(key: string) => boolean} expiresAbove a directory above the key has a TTL
 * @property {(key: string) => boolean} expiresInShare the key is shared, and has a TTL or a lease in either API
 */

/** @type {Surroundings} */
export const none = { files: [], isShared: () => false, expiresAbove: () => false, expiresInShare: () => false };

// surroundingsOf reads the surroundings of a key, or of all keys in a directory. Of a directory that has
// nothing shared, it reads only the directory itself.
/** @type {(api: Api, name: string) => Promise<Surroundings>} */
export async function surroundingsOf(api, name) {
  const path = pathInV2(scopeOf(api, name));
  if (!path) return none;
  const { shared = false } = await moment(api.request, 'dir=' + forURL(path));
  if (!shared && api.version === 'v3') return none;
  const query = { quorum: true, values: false, recursive: shared, limit: shared ? undefined : 1 };
  const { node, past, errorCode, cause = '' } = await nodeAt(api.request, asDir(path, api.session), query);
  const nodes = (node ? flatten(node) : []).map((one) => ({ ...one, key: toBytes(one.key ?? '/', one.key64) }));
  const files = errorCode === codes.notADirectory ? [toBytes(cause)] : nodes.filter((one) => !one.dir).map(({ key }) => key);
  const timed = new Set((past.timed ?? []).map((key) => toBytes(key)));
  for (const one of nodes) if (one.expiration) timed.add(one.key);
  /** @param {string} key */
  const isShared = (key) => (past.shares ?? []).some((dir) => key.startsWith(toBytes(dir) + '/'));
  return {
    files,
    isShared,
    expiresAbove: (key) => !!past.expiresAbove || above(key).some((dir) => timed.has(dir)),
    expiresInShare: (key) => isShared(key) && timed.has(key),
  };
}
