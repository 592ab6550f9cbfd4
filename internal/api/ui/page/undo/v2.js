// Undo for the v2 API. v3.js has functions of the same names.
import {
  ApiError, asDir, atOnce, batchSize, codes, decode, fitting, keyURL, makeDir, opOn, permits, remove, request, session,
  transact, unwritable, withHidden, write as writeKey, written,
} from '../api.js';
import { readable, toBytes, toName } from '../escapes.js';
import { sizeOf } from './apply.js';
import { checkSize } from './limits.js';
import { above, nodeAt, treeAt } from './past.js';

const batchBytes = 1 << 20; // of the values in one transaction

// conflicts are the refusals that mean that a key is not as the preview found it. The numbers are
// "not a file", "not a directory" and "directory not empty".
const conflicts = [codes.notFound, codes.compareFailed, codes.exists, 102, 104, 108];

// read returns the keys of a scope at an index, and now.
/** @type {Undo['read']} */
export async function read({ key }, index, signal) {
  const then = await treeAt({ request, session }, key, { index }, signal);
  checkSize({ keys: then.nodes.filter((node) => !node.dir).length });
  const now = await treeAt({ request, session }, key, { quorum: true }, signal);
  checkSize({ keys: now.nodes.filter((node) => !node.dir).length });
  if (then.lacksHidden !== now.lacksHidden) throw new Error('Your rights have just changed. Try again.');
  if (now.blockedBy && then.nodes.length) {
    throw new Error(`${readable(now.blockedBy)} is a key now, so nothing can be below it. Undo the changes of that key instead.`);
  }
  return { then, now };
}

// keyAt returns one key at an index, or now for Infinity; null if it was missing.
/** @type {Undo['keyAt']} */
export async function keyAt(key, index, signal) {
  return (await nodeAt(request, key, { limit: 1, index: index < Infinity ? index : undefined }, signal)).node ?? null;
}

// changedAt returns the keys of the transaction that has changed a scope at an index. It may return none for
// a single write. The writes of a transaction have consecutive indexes, and there is no state between them.
// If some keys are missing, unlisted says why. A member of 1.15.0 ignores the parameter next, and so lists none.
/** @type {Undo['changedAt']} */
export async function changedAt({ key }, index, signal) {
  /** @type {(path: string, query: Query) => Promise<import('./past.js').Facts>} */
  const factsOf = async (path, query) => (await nodeAt(request, asDir(path), { values: false, ...query }, signal)).past;
  const { index: before, next64: own } = await factsOf(key, { limit: 1, index: index - 1, next: true });
  /** @param {number} count */
  const hasWrites = async (count) => (await factsOf(key, { limit: 1, index: before + count })).index === before + count;
  if (await hasWrites(1)) return { keys: [] };
  const keys = [];
  for (const root of session.roots) {
    const query = root.kind === 'key' ? { limit: 1 } : { recursive: true, countKeys: true };
    const found = await withHidden((hidden) => factsOf(toBytes(root.key), { ...query, hidden, index: before, next: true }))
      .catch((error) => (error.denied ? null : Promise.reject(error)));
    keys.push(...found?.answer.next64 ?? []);
  }
  if (keys.length && await hasWrites(keys.length)) return { keys: keys.map(atob) };
  const lacksRights = (session.restricted || session.barred) && (own || keys.length);
  return { keys: [], unlisted: lacksRights ? new ApiError(401, {}) : new Error('This member does not list the keys of that transaction.') };
}

// emptiedBy returns the removals of the directories that were made after an index, and that steps leave empty.
/** @type {Required<Undo>['emptiedBy']} */
export async function emptiedBy(api, steps, index, signal) {
  const gone = new Set(steps.filter((step) => !step.then).map(({ key }) => key));
  const filled = new Set(steps.filter((step) => step.then).flatMap(({ key }) => above(key)));
  const removals = [];
  for (const key of [...new Set([...gone].flatMap(above))].sort().reverse()) {
    const path = toName(key) + '/';
    if (gone.has(key) || filled.has(key) || !permits(session.grants, path) || await unwritable(api, [path])) continue;
    const { answer: { node } } = await withHidden((hidden) => (
      nodeAt(request, key + '/', { values: false, limit: gone.size + 1, quorum: true, hidden }, signal)));
    if (!node?.createdIndex || node.createdIndex <= index || !node.nodes?.every((one) => gone.has(toBytes(one.key, one.key64)))) continue;
    gone.add(key);
    removals.push({ key, now: node });
  }
  return removals;
}

// exists reports whether a scope had any keys at an index.
/** @type {Undo['exists']} */
export const exists = async ({ key }, index, signal) => (
  !!(await nodeAt(request, asDir(key), { limit: 1, values: false, index }, signal)).node);

// removeDirectory removes an empty directory. The API has no condition for that and would take a
// key of the same name too. So it looks first, and puts back a key that has come in between,
// even after the signal has ended.
/** @param {string} key @param {KeyNode} seen @param {Wanted} signal */
async function removeDirectory(key, seen, signal) {
  const { node } = await (await request(keyURL(asDir(key), { quorum: true, values: false, limit: 1 }))).json();
  if (!node.dir || node.modifiedIndex !== seen.modifiedIndex) return false;
  const { prevNode } = await written(keyURL(asDir(key), { dir: true }), { method: 'DELETE' }, signal);
  if (prevNode.dir) return true;
  await writeKey(key, decode(prevNode).bytes, { prevExist: false }, prevNode.ttl, null);
  return false;
}

/** @param {KeyNode} [now] */
const conditionOf = (now) => (now ? { prevIndex: now.modifiedIndex } : { prevExist: false });

// take makes a step, unless its key has changed since the preview.
/** @type {(step: Step, signal: Wanted) => Promise<Fate>} */
async function take(step, signal) {
  const { then, now } = step;
  const key = toName(step.key);
  try {
    if (now?.dir) return { step, fate: await removeDirectory(key, now, signal) ? 'done' : 'stale' };
    if (!then) await remove({ ...now, key }, signal);
    else if (then.dir) await makeDir(key, 0, signal);
    else await writeKey(key, decode(then).bytes, conditionOf(now), 0, signal);
    return { step, fate: 'done' };
  } catch (error) {
    if (conflicts.includes(error.code)) return { step, fate: 'stale' };
    if (error.refused) return { step, fate: 'refused', refusal: error };
    throw error;
  }
}

// independent returns the first steps that need no order among them, and at least one.
/** @param {Step[]} steps */
function independent(steps) {
  const other = steps.findIndex((step) => step.now?.dir || !step.then !== !steps[0].then);
  return other < 0 ? steps : steps.slice(0, Math.max(1, other));
}

// takeAll makes steps in one transaction. It returns false if the server has refused that, and so has
// written nothing: a key has changed, the server has lower limits, or a member runs etcd.
/** @param {Step[]} steps @param {Wanted} signal */
function takeAll(steps, signal) {
  const ops = steps.map(({ key, then, now }) => ({ ...opOn(toName(key), then), ...conditionOf(now) }));
  return transact(ops, signal).then(() => true, (error) => (error.certain ? false : Promise.reject(error)));
}

// takeEach makes independent steps a few at a time, each with a request of its own.
/** @type {Undo['write']} */
async function* takeEach(steps, signal) {
  for (let at = 0; at < steps.length; at += atOnce) {
    const some = steps.slice(at, at + atOnce);
    const results = await Promise.allSettled(some.map((step) => take(step, signal)));
    const errors = results.flatMap((r) => (r.status === 'rejected' ? [r.reason] : []));
    yield results.flatMap((r) => (r.status === 'fulfilled' ? [r.value] : []));
    if (errors.length) throw errors.find((error) => error.unknown) ?? errors[0];
  }
}

// write makes steps in their order, and yields what has become of some at a time. A request costs a
// browser far more than the server, so many steps share a transaction.
/** @type {Undo['write']} */
export async function* write(steps, signal) {
  for (let at = 0; at < steps.length;) {
    const batch = fitting(independent(steps.slice(at, at + batchSize)), batchBytes, sizeOf);
    if (batch.length > atOnce && await takeAll(batch, signal)) yield batch.map((step) => ({ step, fate: 'done' }));
    else yield* takeEach(batch, signal);
    at += batch.length;
  }
}
