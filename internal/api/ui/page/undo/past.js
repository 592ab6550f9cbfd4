// What the page asks of /v2/past, for the undo of both APIs. Keys are bytes (see ../escapes.js).
import { flatten } from '../answers.js';
import { ApiError, asDir, codes, isAbsent, urlOf, withHidden } from '../api.js';
import { toBytes } from '../escapes.js';
import { hasDots } from '../names.js';
import { checkSize } from './limits.js';

/** @typedef {{index: number, expiresAbove?: boolean, shares?: string[], timed?: string[], next64?: string[]}} Facts */
/** @typedef {{node?: KeyNode, past: Facts, errorCode?: number, cause?: string}} Answer */

/** @param {string} why */
export const tooLongAgo = (why) => new ApiError(400, { message: `No state that old is kept: ${why}.`, errorCode: codes.historyCleared });

/** @param {Failure} error */
function explained(error) {
  if (error.status === 404 && !error.code) return new ApiError(404, { message: 'This member cannot show the past.' });
  if (error.code !== codes.historyCleared) return error;
  return tooLongAgo(`${error.cause}. Another member may reach further`);
}

// moment returns the index and the revision at a time, and whether a directory is shared.
/**
 * @param {Api['request']} request @param {string} query
 * @returns {Promise<{index: number, revision: number, shared?: boolean, everShared?: boolean}>}
 */
export const moment = (request, query) => request('/v2/past?' + query).then(
  (response) => response.json(), (error) => { throw explained(error); });

// boundedJSON gives up on an answer that is too large, without reading the rest.
/** @param {Response} response */
function boundedJSON(response) {
  let bytes = 0;
  /** @type {unknown} */
  let refusal;
  const counting = new TransformStream({
    transform(part, next) {
      try {
        checkSize({ bytes: bytes += part.length });
        next.enqueue(part);
      } catch (error) {
        next.error(refusal = error);
      }
    },
  });
  // json() hides what the stream has failed with.
  return new Response(response.body?.pipeThrough(counting)).json().catch((error) => { throw refusal ?? error; });
}

// above lists the directories above a key, without the root.
/** @param {string} key */
export const above = (key) => [...key.matchAll(/(?!^)\//g)].map((slash) => key.slice(0, slash.index));

// pathInV2 returns the path in v2 that covers a scope, if there is one.
/** @param {Scope} scope */
export function pathInV2({ key, prefix }) {
  const path = prefix ? key.replace(/\/[^/]*$/, '') || '/' : key;
  // What is no clean path cannot be shared.
  if (!path.startsWith('/') || hasDots(path) || /\/\/|.\/$/s.test(path)) return '';
  return path;
}

// shares says whether a key belongs to both APIs.
/** @type {(state: Snapshot, key: string) => boolean} */
export const shares = (state, key) => state.shares.some((dir) => key.startsWith(dir + '/'));

// nodeAt reads a key of the v2 API in the past. The answer has no node if the key was missing.
/** @type {(request: Api['request'], key: string, query: Query, signal?: AbortSignal) => Promise<Answer>} */
export async function nodeAt(request, key, query, signal) {
  return request(urlOf(key, { encoding: 'base64', ...query }, '/v2/past/keys'), { signal }).then(boundedJSON, (error) => {
    if (isAbsent(error)) return error.body;
    throw explained(error);
  });
}

// treeAt reads a key of the v2 API and all below it. query says when.
/**
 * @param {Pick<Api, 'request' | 'session'>} api @param {string} key @param {Query} query @param {AbortSignal} signal
 * @returns {Promise<Snapshot>}
 */
export async function treeAt({ request, session }, key, query, signal) {
  const { answer: { node, past, errorCode, cause = '' }, lacksHidden } = await withHidden((hidden) => (
    nodeAt(request, asDir(key, session), { recursive: true, hidden, ...query }, signal)), session);
  const nodes = (node ? flatten(node) : [])
    .map((one) => ({ ...one, key: toBytes(one.key ?? '/', one.key64), nodes: undefined }))
    .filter((one) => one.key !== '/');
  const timed = new Set((past.timed ?? []).map((name) => toBytes(name)));
  for (const one of nodes) if (one.expiration) timed.add(one.key);
  return {
    index: past.index,
    nodes,
    lacksHidden,
    blockedBy: errorCode === codes.notADirectory && toBytes(cause) !== key ? toBytes(cause) : undefined,
    shares: (past.shares ?? []).map((name) => toBytes(name)),
    expires: (name) => !!past.expiresAbove || [name, ...above(name)].some((part) => timed.has(part)),
  };
}
