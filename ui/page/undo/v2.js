// Undo for the v2 API. v3.js has functions of the same names.
import { codes, request, session, written } from '../api.js';
import { forURL, toBytes } from '../escapes.js';
import { checkSize } from './limits.js';
import { nodeAt, treeAt } from './past.js';

const atOnce = 4; // requests: a browser allows six connections, and the page's watch has one

// conflicts are the refusals that mean that a key is not as the preview found it. The numbers are
// "not a file", "not a directory" and "directory not empty".
const conflicts = [codes.notFound, codes.compareFailed, codes.exists, 102, 104, 108];

// read returns the keys of a scope at an index, and now.
/** @type {Undo['read']} */
export async function read({ key }, index, signal) {
  const then = await treeAt({ request, session }, key, `index=${index}`, signal);
  checkSize({ keys: then.nodes.filter((node) => !node.dir).length });
  const now = await treeAt({ request, session }, key, 'quorum=true', signal);
  checkSize({ keys: now.nodes.filter((node) => !node.dir).length });
  if (then.lacksHidden !== now.lacksHidden) throw new Error('Your rights have just changed. Try again.');
  return { then, now };
}

// keyAt returns one key at an index, or now for Infinity; null if it was missing.
/** @type {Undo['keyAt']} */
export async function keyAt(key, index, signal) {
  return (await nodeAt(request, key, 'limit=1' + (index < Infinity ? `&index=${index}` : ''), signal)).node ?? null;
}

/** @param {KeyNode} node */
function formOf(node) {
  return node.dir ? 'dir=true' : 'value=' + forURL(toBytes(node.value ?? '', node.value64));
}

/** @param {string} url @param {string} body @param {Wanted} signal */
function put(url, body, signal) {
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded' };
  return written(url, { method: 'PUT', body, headers }, signal);
}

// removeDirectory removes an empty directory. The API has no condition for that and would take a
// key of the same name too. So it looks first, and puts back a key that has come in between,
// even after the signal has ended.
/** @param {string} url @param {KeyNode} seen @param {AbortSignal} signal */
async function removeDirectory(url, seen, signal) {
  const { node } = await (await request(`${url}?quorum=true&values=false&limit=1`)).json();
  if (!node.dir || node.modifiedIndex !== seen.modifiedIndex) return false;
  const { prevNode } = await written(`${url}?dir=true`, { method: 'DELETE' }, signal);
  if (prevNode.dir) return true;
  await put(`${url}?prevExist=false`, formOf(prevNode) + (prevNode.ttl ? `&ttl=${prevNode.ttl}` : ''), null);
  return false;
}

// take makes a step, unless its key has changed since the preview.
/** @param {Step} step @param {AbortSignal} signal */
async function take({ key, then, now }, signal) {
  const url = '/v2/keys' + forURL(key);
  const conditional = url + (now ? `?prevIndex=${now.modifiedIndex}` : '?prevExist=false');
  try {
    if (now?.dir) return await removeDirectory(url, now, signal);
    if (!then) await written(conditional, { method: 'DELETE' }, signal);
    else await put(conditional, formOf(then), signal);
    return true;
  } catch (error) {
    if (conflicts.includes(error.code)) return false;
    throw error;
  }
}

// independent returns the first steps that need no order among them, and at least one.
/** @param {Step[]} steps */
function independent(steps) {
  const other = steps.findIndex((step) => step.now?.dir || !step.then !== !steps[0].then);
  return other < 0 ? steps : steps.slice(0, Math.max(1, other));
}

// apply makes steps in their order, and yields a few at a time. done is false for a step whose key
// has changed since the preview.
/** @type {Undo['apply']} */
export async function* apply(steps, signal) {
  for (let at = 0; at < steps.length;) {
    const batch = independent(steps.slice(at, at + atOnce));
    const results = await Promise.allSettled(batch.map((step) => take(step, signal)));
    const errors = results.flatMap((r) => (r.status === 'rejected' ? [r.reason] : []));
    yield results.flatMap((r, i) => (r.status === 'fulfilled' ? [{ step: batch[i], done: r.value }] : []));
    if (errors.length) throw errors.find((error) => error.unknown) ?? errors[0];
    at += batch.length;
  }
}
