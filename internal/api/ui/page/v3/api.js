// What the page asks of the v3 API, in JSON. It has the functions of ../api.js, so that the same views show both.
import {
  ApiError, basic, codes, lines, openSession, permitsAll, request as requestAs, shares as sharesFor, visit, written,
} from '../api.js';
import { asCharacters, bytesOf } from '../escapes.js';
import { dirOf, end, fromText, isDir, prefixOf, textOf, top, typed } from './names.js';

export const version = 'v3';
export const word = 'revision'; // what a change is counted by
export const newKeyHelp = 'In seconds. The key gets a lease of its own, which nobody renews.';

export const session = openSession(top);

// strange are the refusals of those whom the server does not know, which it calls bad requests.
const strange = /user name is empty|authentication failed|invalid auth token/;

// foreignSite is a refusal that no password helps with: a proxy has hidden where this page comes from.
const foreignSite = /^pages of other sites/;

class Refusal extends ApiError {
  get denied() {
    return this.status === 401 || (this.status === 403 && !foreignSite.test(this.message)) || this.stranger;
  }

  // stranger: signing in (again) may help.
  get stranger() {
    return strange.test(this.message) || this.outdated;
  }

  get outdated() {
    return this.message.includes('revision of auth store is old');
  }
}

/** @type {(status: number, answer: {message?: string, error?: string}, code?: number) => Refusal} */
const refusal = (status, { message = '', error = message }, code = 0) => (
  new Refusal(status, { message: error, errorCode: code }));

/** @param {string} path @param {RequestInit} options */
async function post(path, options = {}, token = session.login.token) {
  const headers = { ...options.headers, 'Content-Type': 'application/json' };
  try {
    return await requestAs('/v3/' + path, { ...options, method: 'POST', headers }, token);
  } catch (error) {
    throw error instanceof ApiError ? refusal(error.status, error.body) : error;
  }
}

const maxAttempts = 5;

// retried sends a request again if a change of any user or role has overtaken it. The server refuses
// such a request, and writes nothing. Only a signed token (JWT) stays refused after the change.
// A sign-in ends the attempts, because the next one would be sent as the new user.
/** @template T @param {() => Promise<T>} send */
async function retried(send) {
  const sentIn = visit;
  for (let attempt = 1; ; attempt++) {
    try {
      return await send();
    } catch (error) {
      if (!error.outdated || attempt === maxAttempts || sentIn !== visit) throw error;
    }
  }
}

/** @param {string} path @param {object} body @param {{headers?: Fields, token?: string}} options */
export const ask = async (path, body, { headers, token } = {}) => (
  (await retried(() => post(path, { body: JSON.stringify(body), headers }, token))).json());

// probe is ask for a request that may lack a right, or name a compacted revision, by no fault of the
// user. The server does not warn of those refusals.
/** @param {string} path @param {object} body */
export const probe = (path, body) => ask(path, body, { headers: { 'Grpc-Metadata-Pando-Probe': 'true' } });

// transact sends a transaction that writes.
/** @param {object} txn @param {Wanted} signal */
export const transact = (txn, signal) => retried(() => written('kv/txn', { body: JSON.stringify(txn) }, signal, post));

const tokenUse = 2 * 60 * 1000; // ms; the server forgets a token that nobody uses for five minutes

// Every user may make this request.
setInterval(() => {
  if (session.login.token && !document.hidden) ask('auth/user/get', { name: session.user }).catch(() => {});
}, tokenUse);

/** @type {Api['loginOf']} */
export async function loginOf(name, password) {
  const token = name && (await ask('auth/authenticate', { name, password }, { token: '' }).catch(explainOff)).token;
  return { name, basic: basic(name, password), token };
}

/** @param {Failure} error */
function explainOff(error) {
  throw /not enabled/.test(error.message) ? new Error('Authentication is off for v3 keys.') : error;
}

// range reads keys from one on, up to the end of a prefix. Its answer says how many there are, whatever limit is.
/** @type {(prefix: string, options?: Query & {from?: string}) => Promise<RangeAnswer>} */
export function range(prefix, { from = prefix, ...options } = {}) {
  return ask('kv/range', { key: btoa(from || '\0'), range_end: btoa(end(prefix)), ...options });
}

/** @type {(key: string, options?: Query) => Promise<RangeAnswer>} */
export const one = (key, options) => ask('kv/range', { key: btoa(key), ...options });

// nodeOf gives a key the form that the page's views know.
/** @type {(kv: KeyValue) => KeyNode} */
export function nodeOf({ key, value = '', mod_revision: modified, create_revision: created, lease }) {
  return { key: atob(key), value64: value, modifiedIndex: Number(modified), createdIndex: Number(created), lease };
}

/** @type {Api['decode']} */
export function decode(node) {
  const bytes = bytesOf(atob(node.value64 ?? ''));
  return { ...node, bytes, text: textOf(bytes) };
}

const missing = (index = 0) => new Refusal(404, { message: 'there is no such key', errorCode: codes.notFound, index });

// look tells what a name is. at is the directory that somebody means who enters its name without a slash,
// or the path of a directory that has no keys yet.
/** @type {Api['look']} */
export async function look(name) {
  if (isDir(name)) return { dir: true };
  if ((await one(name, { count_only: true })).count) return { size: 0 };
  const below = name.replace(/\/?$/, '/');
  if (permitsAll(session.grants, below) && (await range(below, { limit: 1, keys_only: true })).count) return { at: dirOf(below) };
  if (permitsAll(session.grants, below) && name === below && name.startsWith('/')) return { at: dirOf(below) };
  throw missing();
}

/** @type {Api['read']} */
export async function read(key) {
  const { header, kvs } = await one(key);
  if (!kvs) throw missing(Number(header.revision));
  return decode(nodeOf(kvs[0]));
}

/** @type {Api['request']} */
export const request = (url, options) => requestAs(url, options, session.login.basic);

export const shares = () => sharesFor(request);

// base64 encodes a value, text or bytes.
/** @param {string | Uint8Array} value */
export const base64 = (value) => btoa(asCharacters(typeof value === 'string' ? new TextEncoder().encode(value) : value));

// change does something to a key if it is as it was at an index, or is not there for 0. It returns what the key is then; of one that
// is gone, only the revision.
/** @param {string} key @param {number | undefined} index @param {object} operation @param {Wanted} signal */
async function change(key, index, operation, signal) {
  const k = btoa(key);
  const condition = index ? { target: 'MOD', mod_revision: index } : { target: 'CREATE', create_revision: 0 };
  const look = { request_range: { key: k, keys_only: true } };
  const { header, succeeded, responses } = await transact({
    compare: [{ key: k, result: 'EQUAL', ...condition }], success: [operation, look], failure: [look],
  }, signal);
  const now = responses.at(-1).response_range.kvs?.[0];
  if (succeeded) return now ? nodeOf(now) : { key, modifiedIndex: Number(header.revision) };
  if (!now) throw missing();
  throw refusal(409, { message: 'somebody has changed it' }, index ? codes.compareFailed : codes.exists);
}

// write stores a value, text or bytes. A key that is there keeps its lease. A new one with a ttl (in seconds) gets its own.
/** @type {Api['write']} */
export async function write(key, value, { prevIndex = 0 }, ttl, signal) {
  const put = { key: btoa(key), value: base64(value) };
  if (prevIndex) return change(key, prevIndex, { request_put: { ...put, ignore_lease: true } }, signal);
  return putWithLease(key, 0, put, ttl, signal);
}

// putWithLease gives a key a lease of its own, or none without a ttl.
/** @param {string} key @param {number} index @param {object} put @param {TTL} ttl @param {Wanted} signal */
async function putWithLease(key, index, put, ttl, signal) {
  const lease = ttl ? (await ask('lease/grant', { TTL: ttl })).ID : undefined;
  try {
    return await change(key, index, { request_put: { ...put, lease } }, signal);
  } catch (error) {
    if (lease && error.certain) await revokeUnused(lease).catch(() => {}); // it ends by itself, too
    throw error;
  }
}

// A browser or a proxy may have sent the put twice. Then the key has the lease despite the refusal,
// and would go with it.
/** @param {string} ID */
async function revokeUnused(ID) {
  const { keys } = await ask('lease/timetolive', { ID, keys: true });
  if (!keys) await ask('lease/revoke', { ID });
}

// setTTL leaves the old lease alone, because other keys may have it too.
/** @type {Api['setTTL']} */
export const setTTL = ({ key, bytes, modifiedIndex }, ttl, signal) => (
  putWithLease(key, modifiedIndex, { key: btoa(key), value: base64(bytes) }, ttl, signal));

/** @type {Api['rename']} */
export async function rename({ key, value64: value, lease, modifiedIndex }, to, signal) {
  const [source, target] = [{ key: btoa(key) }, { key: btoa(to) }];
  const { succeeded, responses } = await transact({
    compare: [
      { ...source, target: 'MOD', result: 'EQUAL', mod_revision: modifiedIndex },
      { ...target, target: 'CREATE', result: 'EQUAL', create_revision: 0 },
    ],
    success: [{ request_delete_range: source }, { request_put: { ...target, value, lease } }],
    failure: [{ request_range: { ...target, count_only: true } }],
  }, signal);
  if (succeeded) return;
  const taken = responses[0].response_range.count;
  throw refusal(409, { message: 'somebody has changed it' }, taken ? codes.exists : codes.compareFailed);
}

/** @type {Api['remove']} */
export async function remove({ key, modifiedIndex }, signal) {
  return (await change(key, modifiedIndex, { request_delete_range: { key: btoa(key) } }, signal)).modifiedIndex;
}

/** @type {Api['count']} */
export async function count(dir) {
  const { header, count: keys = 0 } = await range(prefixOf(dir), { count_only: true });
  return { keys: Number(keys), revision: Number(header.revision) };
}

/** @type {Api['removeAll']} */
export async function removeAll(dir, { revision = 0 }, signal) {
  const keys = { key: btoa(prefixOf(dir)), range_end: btoa(end(prefixOf(dir))) };
  const { header, succeeded, responses } = await transact({
    compare: [{ ...keys, target: 'CREATE', result: 'LESS', create_revision: revision + 1 }],
    success: [{ request_delete_range: keys }],
  }, signal);
  if (!succeeded) return null;
  const deleted = Number(responses[0].response_delete_range.deleted ?? 0);
  return { keys: deleted, index: Number(header.revision) + (deleted ? 0 : 1) }; // removing nothing takes no revision
}

// suggest returns how the text of a key may go on.
/** @type {Api['suggest']} */
export async function suggest(text) {
  const start = fromText(text);
  if (session.barred || !permitsAll(session.grants, start)) return [];
  const { nodes } = await list(start, start, 20);
  return nodes.map((node) => typed(node.key));
}

const maxRequests = 20; // that one part of a directory may take

// list returns what is directly in a directory: its keys, and the directories in it, each with the number of keys below. from is
// the key to begin with, and next that of the following part, "" behind the last. What is inside the directories is passed over, as
// far as it does not come with their names, so a part is a few requests however many keys there are.
/** @param {string} prefix */
export async function list(prefix, from = prefix, most = 1000) {
  /** @type {Entry[]} */
  const nodes = [];
  /** @type {Entry | null} */
  let last = null; // the directory whose keys the answer before has not told to the end
  let revision;
  for (let requests = 0, limit = 100, rest = 0; requests < maxRequests && nodes.length < most; requests++) {
    const { header, kvs = [], count = 0, more } = await range(prefix, { from, limit, revision, keys_only: true });
    revision ??= header.revision; // so that the counts belong together
    if (last?.count) last.count += rest - Number(count);
    const before = nodes.length;
    for (const kv of kvs) addTo(nodes, prefix, nodeOf(kv), Number(revision));
    from = '';
    if (!more) break;
    const tail = nodes[nodes.length - 1];
    last = tail.dir ? tail : null;
    from = last ? end(prefixOf(last.key)) : tail.key + '\0';
    rest = Number(count) - kvs.length;
    limit = Math.min(1000, Math.max(20, 10 * (nodes.length - before)));
  }
  if (from && last) last.count = undefined; // nobody has said how many more it has
  return { nodes, next: from, index: Number(revision) };
}

/** @param {Entry[]} nodes @param {string} prefix @param {KeyNode} node @param {number} revision */
function addTo(nodes, prefix, node, revision) {
  const slash = node.key.indexOf('/', prefix.length) + 1;
  const key = slash ? dirOf(node.key.slice(0, slash)) : node.key;
  const tail = nodes.at(-1);
  if (tail?.count && tail.key === key) tail.count++;
  else nodes.push(slash ? { key, dir: true, count: 1, revision } : { key, modifiedIndex: node.modifiedIndex, lease: node.lease });
}

/** @type {(event: {type?: string, kv: KeyValue}) => Change} */
function eventOf({ type, kv }) {
  const action = type === 'DELETE' ? 'delete' : kv.version === '1' ? 'create' : 'set';
  return { action, node: nodeOf(kv) };
}

/** @param {string} name of a key or a directory */
export const rangeOf = (name) => (
  isDir(name) ? { key: btoa(prefixOf(name) || '\0'), range_end: btoa(end(prefixOf(name))) } : { key: btoa(name) });

// watch yields each change from a revision on, and calls begun when the server has taken the request.
// With several directories it does not tell how far it has come, because one may be ahead of another.
// With asksProgress, it tells that as soon as it has caught up.
/** @type {Api['watch']} */
export async function* watch({ tree, signal, begun, asksProgress }) {
  const alone = tree.roots.length === 1;
  const body = tree.roots.map(({ key }) => JSON.stringify({
    create_request: { ...rangeOf(key), start_revision: tree.index + 1, progress_notify: true },
  })).join('') + (asksProgress ? '{"progress_request":{}}' : '');
  const response = await post('watch', { body, signal });
  for await (const { error, result } of lines(response)) {
    if (error) throw refusal(error.http_code, error);
    if (result.compact_revision) throw refusal(400, { message: 'No state that old is kept: it has been compacted.' }, codes.historyCleared);
    if (result.canceled) throw refusal(403, { message: result.cancel_reason });
    if (result.created) begun(result.header.cluster_id, Number(result.header.revision));
    const events = (result.events ?? []).map(eventOf);
    yield* events;
    if (alone && !result.created) yield { index: events.at(-1)?.node.modifiedIndex ?? Number(result.header.revision) };
  }
}
