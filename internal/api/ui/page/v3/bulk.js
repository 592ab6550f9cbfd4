// Reads and writes whole directories of the v3 API. ../bulk.js describes the exported functions.
import { isV3Export, lower } from '../answers.js';
import { batchSize, fitting } from '../api.js';
import { itemsIn, itemsOf } from '../items.js';
import { keyCount } from '../text.js';
import { base64, decode, nodeOf, range, transact } from './api.js';
import { commonDirectory, dirOf, fromText, prefixOf } from './names.js';

const pageSize = 250; // keys in one answer: with values of 1.5 MiB it still fits in a string
const batchBytes = 512 << 10; // a third of the default of --max-request-bytes

// readAll returns all keys with a prefix, as they were at a revision or else at that of the first
// answer. check sees each answer, and throws to end the reading.
/** @param {string} prefix @param {number} [revision] @param {(answer: RangeAnswer) => void} check */
export async function readAll(prefix, revision, check = () => {}) {
  const first = await range(prefix, { limit: pageSize, revision });
  check(first);
  const { header, kvs = [], count = 0 } = first;
  while (kvs.length < Number(count)) {
    const from = atob(kvs[kvs.length - 1].key) + '\0';
    const page = await range(prefix, { from, limit: pageSize, revision: revision ?? header.revision });
    if (!page.kvs) throw new Error('The server has sent fewer keys than it has counted.');
    check(page);
    kvs.push(...page.kvs);
  }
  return { header, kvs };
}

// etcdctlJSON writes integers without the gateway's quotes. They stay text on the way, because
// IDs have more digits than JavaScript keeps.
/** @param {object} message */
const etcdctlJSON = (message) => (
  JSON.stringify(message).replace(/"(?!key"|value")(\w+)":"(-?\d+)"/g, '"$1":$2'));

// exportOf returns what `etcdctl get --prefix -w json` writes, with the prefix as one more field.
/** @type {Bulk['exportOf']} */
export async function exportOf(dir) {
  const { header, kvs } = await readAll(prefixOf(dir));
  const blob = new Blob([
    `{"header":${etcdctlJSON(header)},"prefix":"${btoa(prefixOf(dir))}","kvs":[`,
    ...kvs.map((kv, i) => (i ? ',\n' : '\n') + etcdctlJSON(kv)),
    `\n],"count":${kvs.length}}\n`,
  ], { type: 'application/json' });
  return { blob, note: `Exported ${keyCount(kvs.length)} at revision ${header.revision}.` };
}

/** @type {Rename} */
export const directory = (key) => dirOf(key.replace(/\/?$/, '/'));

// moved replaces the prefix of each item's key, and says what becomes of leases.
/** @type {(items: Item[], from: string, to: string) => Items} */
function moved(items, from, to) {
  const expiring = items.filter((item) => item.lease || item.ttl).length;
  const lost = expiring ? `The source has ${keyCount(expiring)} with a lease or a TTL. ` : '';
  return {
    items: items.map(({ key, bytes, lease, ttl }) => ({ key: to + key.slice(from.length), bytes, expires: !!(lease || ttl) })),
    note: lost + 'New keys get no lease and never expire. Existing keys keep their lease.',
  };
}

/** @type {Bulk['fromDirectory']} */
export async function fromDirectory(from, to) {
  const { kvs } = await readAll(prefixOf(from));
  return moved(kvs.map(nodeOf).map(decode), prefixOf(from), prefixOf(to));
}

/** @param {Named[]} items */
const keysOf = (items) => items.filter((item) => !item.dir).map((item) => ({ ...item, key: fromText(item.name) }));

// fromFile keeps the names of exported keys if they are all in the directory. Otherwise that
// directory takes the place of the exported one.
/** @type {Bulk['fromFile']} */
export function fromFile(json, dir) {
  const to = prefixOf(dir);
  const own = json.api === 'v3' && json.node; // from `pando export --v3`
  if (!own && !isV3Export(json)) {
    const items = keysOf(itemsIn(json, true));
    return moved(to ? items.map((item) => ({ ...item, key: item.key.replace(/^\//, '') })) : items, '', to);
  }
  const items = own ? keysOf(itemsOf(own.nodes ?? [], true)) : (json.kvs ?? []).map(lower).map(checkedItem);
  const common = commonDirectory(items);
  if (common.startsWith(to)) return moved(items, to, to);
  let exported = json.prefix === undefined ? common : atob(json.prefix);
  if (own?.key) exported = prefixOf(directory(fromText(own.key)));
  return moved(items, common.startsWith(exported) ? exported : common, to);
}

/** @param {KeyValue} kv @param {number} i */
function checkedItem(kv, i) {
  try {
    if (kv.key) return decode(nodeOf(kv));
  } catch { /* reported below */ }
  throw new Error(`Entry ${i + 1} of kvs needs a key and a value in base64.`);
}

// existing reads only the items' own directory: dir may be all keys.
/** @type {Bulk['existing']} */
export async function existing(dir, items) {
  return items.length ? (await readAll(commonDirectory(items))).kvs.map(nodeOf).map(decode) : [];
}

/** @type {Bulk['writeAll']} */
export async function* writeAll(changes, signal) {
  for await (const { batch, result: stale } of inBatches(changes, (some) => commit(some, signal))) {
    if (stale) return yield { stale };
    yield { written: batch.length };
  }
}

// inBatches has send write a transaction at a time, and halves its size if the server refuses it, as it does
// with lower limits.
/**
 * @template {Item} T @template R
 * @param {T[]} changes @param {(batch: T[]) => Promise<R>} send
 */
export async function* inBatches(changes, send) {
  for (let at = 0, most = batchSize; at < changes.length;) {
    const batch = fitting(changes.slice(at, at + most), batchBytes, ({ key, bytes = '' }) => key.length + bytes.length);
    try {
      yield { batch, result: await send(batch) };
      at += batch.length;
    } catch (error) {
      if (batch.length === 1 || !error.refused) throw error;
      most = batch.length >> 1;
    }
  }
}

// commit writes all changes, or writes none and returns a key that is not at its prevIndex.
/** @param {Write[]} changes @param {AbortSignal} signal */
async function commit(changes, signal) {
  const { succeeded, responses } = await transact({
    compare: changes.map(({ key, prevIndex }) => (
      { key: btoa(key), target: 'MOD', result: 'EQUAL', mod_revision: prevIndex })),
    success: changes.map(({ key, bytes = '', prevIndex }) => (
      { request_put: { key: btoa(key), value: base64(bytes), ignore_lease: prevIndex > 0 } })),
    failure: changes.map(({ key }) => ({ request_range: { key: btoa(key), keys_only: true } })),
  }, signal);
  if (succeeded) return null;
  /** @param {number} i */
  const revisionOf = (i) => Number(responses[i].response_range.kvs?.[0].mod_revision ?? 0);
  return changes.find(({ prevIndex }, i) => revisionOf(i) !== prevIndex)?.key;
}
