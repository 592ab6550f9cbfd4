// Undo for the v3 API. v2.js describes the exported functions.
import { forURL } from '../escapes.js';
import { decode, nodeOf, probe, rangeOf, request, session, transact, watch } from '../v3/api.js';
import { inBatches, readAll } from '../v3/bulk.js';
import * as names from '../v3/names.js';
import { checkSize } from './limits.js';
import { moment, pathInV2, shares, tooLongAgo, treeAt } from './past.js';

// keysAt reads a scope at a revision, or now.
/** @type {(scope: Scope, revision: number | undefined, signal: AbortSignal) => Promise<Snapshot>} */
async function keysAt({ key, prefix }, revision, signal) {
  let bytes = 0;
  /** @param {RangeAnswer} answer */
  const check = ({ count, kvs = [] }) => {
    signal.throwIfAborted();
    for (const kv of kvs) bytes += kv.key.length + (kv.value?.length ?? 0);
    checkSize({ keys: Number(count), bytes });
  };
  /** @type {RangeAnswer} */
  const { header, kvs = [] } = await (prefix ? readAll(key, revision, check) : probe('kv/range', { key: btoa(key), revision }))
    .catch((error) => { throw /compacted/.test(error.message) ? tooLongAgo(`revision ${revision} has been compacted`) : error; });
  const nodes = kvs.map(nodeOf);
  const leased = new Set(nodes.filter((node) => node.lease).map((node) => node.key));
  return { index: revision ?? Number(header.revision), nodes, shares: [], expires: (name) => leased.has(name) };
}

/** @type {Undo['keyAt']} */
export async function keyAt(key, revision, signal) {
  return (await keysAt({ key }, revision < Infinity ? revision : undefined, signal)).nodes[0] ?? null;
}

// changedAt reads the events of the revision, in each part of the user's tree.
/** @type {Undo['changedAt']} */
export async function changedAt(_, revision, signal) {
  const keys = [];
  for (const root of session.roots) {
    for await (const { node } of watch({ tree: { index: revision - 1, roots: [root] }, signal, begun() {}, asksProgress: true })) {
      if (node?.modifiedIndex !== revision) break;
      keys.push(node.key);
    }
  }
  return { keys };
}

/** @type {Undo['exists']} */
export const exists = async ({ key, prefix }, revision) => (
  !!(await probe('kv/range', { ...rangeOf(prefix ? names.dirOf(key) : key), revision, count_only: true })).count);

// withTTLs adds the TTLs that shared keys have in v2, which v3 does not show. A hidden key counts as
// having one if the user may not look.
/** @type {(keys: Snapshot, path: string, query: Query, signal: AbortSignal) => Promise<Snapshot>} */
async function withTTLs(keys, path, query, signal) {
  const tree = await treeAt({ request, session }, path, { ...query, values: false }, signal);
  /** @param {string} key */
  const mayExpire = (key) => tree.expires(key) || !!tree.lacksHidden && key.includes('/_', path.length - 1);
  return { ...keys, shares: tree.shares, expires: (key) => keys.expires(key) || shares(tree, key) && mayExpire(key) };
}

/** @type {Undo['read']} */
export async function read(scope, revision, signal) {
  const then = await keysAt(scope, revision, signal);
  const now = await keysAt(scope, undefined, signal);
  const path = pathInV2(scope);
  if (!path) return { then, now };
  const { shared, everShared } = await moment(request, 'dir=' + forURL(path));
  if (!shared) { // it may have been then, but most keys never were: v2 may be off, or too large to read
    return { then: everShared ? await withTTLs(then, path, { revision }, signal).catch(() => then) : then, now };
  }
  return {
    then: await withTTLs(then, path, { revision }, signal),
    now: await withTTLs(now, path, { quorum: true }, signal),
  };
}

// commit gives each step a transaction of its own within one request, so that a key that has
// changed holds up no other.
/** @type {(steps: Step[], signal: Wanted) => Promise<Fate[]>} */
async function commit(steps, signal) {
  const success = steps.map(({ key: bytes, then, now }) => {
    const key = btoa(bytes);
    const compare = [{ key, target: 'MOD', result: 'EQUAL', mod_revision: now?.modifiedIndex ?? 0 }];
    const write = then ? { request_put: { key, value: then.value64 } } : { request_delete_range: { key } };
    return { request_txn: { compare, success: [write] } };
  });
  try {
    const { responses } = await transact({ success }, signal);
    return steps.map((step, i) => ({ step, fate: responses[i].response_txn.succeeded ? 'done' : 'stale' }));
  } catch (error) {
    if (steps.length > 1 || !error.refused) throw error;
    return [{ step: steps[0], fate: 'refused', refusal: error }];
  }
}

/** @type {Undo['write']} */
export async function* write(steps, signal) {
  const sized = steps.map((step) => ({ key: step.key, bytes: step.then && decode(step.then).bytes, step }));
  for await (const { result } of inBatches(sized, (some) => commit(some.map(({ step }) => step), signal))) yield result;
}
