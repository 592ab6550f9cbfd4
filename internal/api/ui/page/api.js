// What the page asks of the v2 API: the same routes that every other client uses. v3/api.js has functions of the same names.
import { asCharacters, bytesOf, forURL, toBytes, toName } from './escapes.js';
import { base, hasDots, inside, title, top } from './names.js';

export const version = 'v2';
export const word = 'index'; // what a change is counted by
export const newKeyHelp = 'In seconds. Directories above it are made where they are missing.';
export const atOnce = 4; // requests: a browser allows six connections, and the page's watch has one
export const batchSize = 128; // writes in one transaction: the default of --max-txn-ops

// setting returns what the server has written into index.html.
/** @param {string} name */
export const setting = (name) => document.querySelector(`meta[name=${name}]`)?.getAttribute('content');

// guards is empty if there were no passwords when the page was loaded. Options in ../ui.go lists its words.
/** @type {string[]} */
export const guards = setting('pando-guards')?.match(/\w+/g) ?? [];

/** @type {Grant} */
export const everything = { key: '', prefix: true };

// openSession is the session of a server without passwords. access/session.js makes the others.
/** @type {(top: string) => Session} */
export const openSession = (top) => ({
  known: !guards.length, login: { name: '', basic: '', token: '' }, user: '',
  roles: [], grants: [everything], roots: [{ key: top, kind: 'dir' }],
  note: '', manages: true, restricted: false, barred: false, typed: false,
});

export const session = openSession(top);

// visit ends with the next sign-in, and aborts each request that has no signal of its own.
export let visit = new AbortController();

// beginVisit changes the user of an API. The caller has checked the password, and mounts all views afresh.
/** @param {Api} api @param {Session} next */
export function beginVisit(api, next) {
  visit.abort();
  visit = new AbortController();
  Object.assign(api.session, next);
}

// ownDrafts returns the drafts that the user may see: first their own, then those typed before a sign-in.
/** @template {{api: Api, user: string}} T @param {Api} api @param {Set<T>} drafts */
export const ownDrafts = (api, drafts) => [api.session.user, ''].flatMap((user) => (
  [...drafts].filter((draft) => draft.api === api && draft.user === user)));

/** @type {(grants: Grant[], name: string) => boolean} */
export const permits = (grants, name) => grants.some(({ key, prefix, end }) => {
  if (end) return key <= name && (name < end || end === '\0');
  return prefix ? name.startsWith(key) : name === key;
});

// permitsAll reports whether grants cover all keys that begin with a prefix.
/** @type {(grants: Grant[], prefix: string) => boolean} */
export const permitsAll = (grants, prefix) => permits(grants.filter((grant) => grant.prefix), prefix);

// rootOf returns the root that a key is, or lies below.
/** @type {(tree: {names: Names, roots: Root[]}, key: string) => Root | undefined} */
export const rootOf = ({ names: { isBelow }, roots }, key) => (
  roots.find((root) => root.key === key || (root.kind !== 'key' && isBelow(key, root.key))));

// readsBelow reports whether a recursive read of a directory is likely to be allowed.
/** @param {string} dir */
const readsBelow = (dir) => !session.barred && permitsAll(session.grants, inside(dir));

// asDir is the path by which a request names a directory. Roles match the path as it is sent, so the
// pattern /app/* covers /app/ but not /app, and the pattern /app covers only /app.
/** @param {string} dir */
export function asDir(dir, { grants } = session) {
  const onlyByName = permits(grants, dir) && !permits(grants, inside(dir));
  return onlyByName ? dir : inside(dir);
}

// mayChange reports whether the user's roles allow a write at or below a name.
/** @param {Api} api @param {string} name */
export function mayChange({ session: { restricted, roles }, names }, name) {
  const grants = roles.flatMap((role) => role.write);
  return !restricted || permits(grants, name) || permits(grants, names.inside(name)) || grants.some(({ key }) => names.isBelow(key, name));
}

// unwritable returns the first of some keys that the user may not write. It reads the roles again,
// because they may have changed since the sign-in.
/** @param {Api} api @param {string[]} keys */
export async function unwritable(api, keys) {
  if (!api.session.restricted) return undefined;
  const { enabled, roles } = await (await api.loadAccess()).caller(api.session.login);
  const grants = roles.flatMap((role) => role.write);
  return keys.find((key) => enabled && !permits(grants, key));
}

// holder returns the name in the browser's certificate, or ''.
export const holder = async () => (
  location.protocol === 'https:' ? (await request('/ui/holder.txt', {}, '')).text() : '');

// codes are those of the keys API that the page tells apart.
export const codes = { notFound: 100, compareFailed: 101, notADirectory: 104, exists: 105, invalidForm: 210, historyCleared: 401 };

/** @param {Failure} error */
export const isAbsent = ({ code }) => code === codes.notFound || code === codes.notADirectory;

// ApiError is a refusal. code is that of the keys API, 0 where there is none.
export class ApiError extends Error {
  /** @param {number} status @param {{message?: string, cause?: string, errorCode?: number, index?: number}} body */
  constructor(status, body) {
    // With code 300 the message is always "Raft Internal Error", and only the cause says anything.
    const { message, cause, errorCode } = body;
    const text = cause && errorCode !== 300 ? `${message} (${cause})` : cause || message;
    const forbidden = errorCode === 110 && session.user && 'Your roles do not allow that.'; // the server asks for a sign-in
    super(forbidden || text?.replace(/^etcdserver: (corrupt cluster: )?/, '') || `the server answered with ${status}`);
    this.status = status;
    this.body = body;
    this.code = errorCode || 0;
    this.cause = cause || '';
  }

  get denied() {
    return this.status === 401;
  }

  // refused: the server has written nothing, and would refuse the same request again, but perhaps no other.
  get refused() {
    return this.certain && this.status < 500 && this.status !== 429 && !this.denied;
  }

  // certain: nothing was written. A 503 without a code may be from a proxy that gave up waiting,
  // and 408 and 499 are requests that were cancelled on their way.
  get certain() {
    if (this.status < 500) return ![408, 499].includes(this.status);
    return this.status === 501 || this.status === 503 && this.code > 0;
  }
}

// written sends a write, unless the signal has ended, and returns the JSON of the response. Every write
// of a key passes here. Nothing aborts a write that was sent. Unless the server has refused it, a write
// that fails may still be carried out: its error is marked as unknown.
/** @param {string} path @param {RequestInit} options @param {Wanted} signal @param {Api['request']} send */
export async function written(path, options, signal, send = request) {
  signal?.throwIfAborted();
  const login = session.login.basic;
  try {
    return await (await send(path, { ...options, signal: null })).json();
  } catch (error) {
    if (error.denied && send === request) error.stranger = await isStranger(login);
    if (error.certain) throw error;
    document.dispatchEvent(new Event('unanswered')); // cluster.js looks for the reason
    const why = error instanceof ApiError ? error.message : 'no answer';
    throw Object.assign(new Error(`the outcome is unknown (${why})`), { unknown: true });
  }
}

// isStranger reports whether a password has stopped working. v2 refuses a write with such a password as it
// refuses a write without the right.
/** @param {string} login */
const isStranger = async (login) => (
  !!login && request('/v2/auth/self', {}, login).then(() => false, (error) => !!error.denied));

// loginOf returns the credentials for a name and a password. They stay in this page's memory: other
// pages cannot use them, and closing the tab forgets them.
/** @type {Api['loginOf']} */
export async function loginOf(name, password) {
  if (name && !await hasPasswords()) await checkRootOfV3(basic(name, password));
  return { name, basic: basic(name, password), token: '' };
}

const hasPasswords = async () => (await (await request('/v2/auth/enable', {}, '')).json()).enabled;

// Without passwords v2 takes any name. Only v3's root gains by signing in: history and shares.
/** @param {string} login */
async function checkRootOfV3(login) {
  /** @param {string} as */
  const isAdmitted = (as) => request('/v2/shares', {}, as).then(() => true, () => false);
  if (!await isAdmitted('') && await isAdmitted(login)) return;
  throw new Error("Authentication is off for v2 keys. Only the v3 API's root can sign in here.");
}

/** @type {(name: string, password: string) => string} */
export const basic = (name, password) => name && 'Basic ' + btoa(toBytes(`${name}:${password}`));

// checkPath refuses a path that would name another key, or another route.
/** @param {string} path */
export function checkPath(path) {
  if (hasDots(path)) throw new ApiError(400, { message: `${title(path)}: a name cannot be . or ..` });
}

// urlOf is the only function that puts a key into the path of a URL. The key has one character for each byte.
/** @param {string} key @param {Query} query */
export function urlOf(key, query = {}, route = '/v2/keys') {
  checkPath(toName(key));
  const given = Object.entries(query).filter(([, value]) => value !== undefined);
  const text = given.map(([name, value]) => `${name}=${forURL(toBytes(String(value)))}`).join('&');
  return route + forURL(key) + (text ? '?' + text : '');
}

// keyURL is urlOf for a key that is text.
/** @param {string} key @param {Query} [query] */
export const keyURL = (key, query) => urlOf(toBytes(key), query);

let ahead = 0; // ms that the server's clock is ahead of the browser's

// setClock takes the Date of an answer. It has no fractions of a second, so small differences are none.
/** @param {string | null} date */
function setClock(date) {
  const difference = date ? Date.parse(date) - Date.now() + 500 : 0;
  ahead = Math.abs(difference) > 2000 ? difference : 0;
}

// now is the time by the server's clock, which keys expire by.
export const now = () => Date.now() + ahead;

// request takes a path of the server. It is sent relative to the page, which a reverse proxy may
// serve below a prefix.
/** @param {string} path @param {RequestInit} options */
export async function request(path, options = {}, login = session.login.basic) {
  const { signal = visit.signal } = options;
  const headers = new Headers(options.headers);
  headers.set('X-Pando-Site', location.host); // a proxy may replace Host; no other site can send this
  if (login) headers.set('Authorization', login);
  const response = await fetch('..' + path, { ...options, signal, headers, cache: 'no-store' }).catch((error) => {
    throw error instanceof TypeError ? new Error('This member does not answer.') : error;
  });
  setClock(response.headers.get('Date'));
  if (response.ok) return response;
  const text = (await response.text()).trim();
  let body = { message: text.startsWith('<') ? '' : text.slice(0, 500) }; // proxies answer in HTML
  try {
    body = JSON.parse(text);
  } catch { /* not every refusal is JSON */ }
  throw new ApiError(response.status, body);
}

// parse reads JSON of the v2 API. A node whose name is not UTF-8 gets its exact name as its key.
/** @param {string} text */
export function parse(text) {
  if (!text.includes('"key64"')) return JSON.parse(text);
  return JSON.parse(text, (_, part) => (part?.key64 ? { ...part, key: toName(atob(part.key64)) } : part));
}

// list returns a part of a directory, sorted and without values; next is where the following part begins. dir is false if the key is
// none.
/**
 * @param {string} dir
 * @param {{after?: string, limit: number, hidden?: boolean}} options
 * @returns {Promise<{dir: boolean, nodes: Entry[], next: string, index: number}>}
 */
export async function list(dir, { after, limit, hidden }) {
  const query = { limit, values: false, after: after || undefined, hidden: hidden || undefined, encoding: 'base64' };
  const response = await request(keyURL(inside(dir), query));
  const { node } = parse(await response.text());
  const index = Number(response.headers.get('X-Etcd-Index'));
  return { dir: !!node.dir, nodes: node.nodes || [], next: node.next || '', index };
}

// indexOf reads a key, and returns the index of the store.
/** @param {string} key */
export const indexOf = async (key) => (
  Number((await request(keyURL(key, { values: false, limit: 1 }))).headers.get('X-Etcd-Index')));

// suggest returns how the text of a path may go on.
/** @type {Api['suggest']} */
export async function suggest(text) {
  const dir = text.slice(0, text.lastIndexOf('/') + 1);
  if (!permits(session.grants, dir)) return [];
  const { nodes } = await list(dir, { after: base(text), limit: 20 });
  return nodes.map((n) => (n.dir ? n.key + '/' : n.key));
}

export const excerptLength = 160; // of a value in a list

/** @param {string} dir @param {Query} query */
async function readDir(dir, query) {
  return parse(await (await request(keyURL(asDir(dir), { encoding: 'base64', ...query }))).text()).node;
}

// find yields the keys below a directory whose names, paths or values contain a text, up to a number.
/** @type {Api['find']} */
export async function* find(dir, text, { most, values, hidden }) {
  const search = values ? { findValue: text, excerpt: excerptLength } : { find: text };
  yield (await readDir(dir, { ...search, recursive: true, values: false, limit: most, hidden })).nodes ?? [];
}

// contents returns a page of a directory, with the start of each value. If all keys below fit on one
// page, they take the place of their directories. known are the nodes of the last answer.
/** @type {Api['contents']} */
export async function contents(dir, { from, limit, hidden }) {
  const query = { values: false, excerpt: excerptLength, hidden };
  /** @type {Partial<Contents>} */
  const { nodes = [], next = '' } = await readDir(dir, { ...query, limit, after: from || undefined });
  const deeper = nodes.reduce((sum, node) => sum + (node.count ?? 0), 0);
  if (from || next || !deeper || deeper > limit || !readsBelow(dir)) return { nodes, next };
  /** @type {Partial<Contents>} */
  const { nodes: all = [] } = await readDir(dir, { ...query, recursive: true, find: '/', limit: 4 * limit }).catch(() => ({}));
  const flat = all.filter((node) => !node.count || node.expiration);
  return { nodes: flat.length && flat.length <= limit && all.length < 4 * limit ? flat : nodes, next };
}

// withHidden asks with hidden keys, and without them if the user is not root.
/** @template T @param {(hidden: boolean) => Promise<T>} ask */
export async function withHidden(ask, { restricted } = session) {
  try {
    if (!restricted) return { answer: await ask(true), lacksHidden: false };
  } catch (error) {
    if (!error.denied) throw error;
  }
  return { answer: await ask(false), lacksHidden: true };
}

/** @param {string} dir @param {boolean} hidden */
async function countKeys(dir, hidden) {
  const { keys } = await readDir(dir, { recursive: true, countKeys: true, values: false, quorum: true, hidden });
  if (keys === undefined) throw new Error('The keys cannot be counted. Reload the page.');
  return Number(keys);
}

// count counts all keys below a directory.
/** @type {Api['count']} */
export async function count(dir) {
  const { answer, lacksHidden } = await withHidden((hidden) => countKeys(dir, hidden));
  return { keys: answer, lacksHidden };
}

// look tells what a key is. Of a key with a value, it reads only the size, the TTL and the index.
/** @type {Api['look']} */
export async function look(key) {
  const { node } = await (await request(keyURL(key, { values: false, limit: 1, excerpt: 1 }))).json();
  return node.dir ? { dir: true } : { size: node.size ?? 0, expiration: node.expiration, modifiedIndex: node.modifiedIndex };
}

// expiryOf tells when a directory expires, and whether a directory above a name has a TTL.
/** @type {Required<Api>['expiryOf']} */
export async function expiryOf(key, dir) {
  const url = urlOf(toBytes(dir ? asDir(key) : key), { values: false, limit: 1 }, '/v2/past/keys');
  const { node, past } = await (await request(url)).json();
  return { expiration: node.dir ? node.expiration : undefined, above: !!past.expiresAbove };
}

// control characters show that bytes are no text, even where they are UTF-8.
// eslint-disable-next-line no-control-regex
export const control = /[\0-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f]/;

// decode adds to a node its value as bytes, and as text; text is null if it is none.
/** @type {Api['decode']} */
export function decode(node) {
  if (node.value64 !== undefined) return { ...node, bytes: bytesOf(atob(node.value64)), text: null };
  const value = node.value ?? '';
  return { ...node, bytes: new TextEncoder().encode(value), text: control.test(value) ? null : value };
}

/** @type {Api['read']} */
export async function read(key) {
  const { node } = parse(await (await request(keyURL(key, { encoding: 'base64' }))).text());
  return decode(node);
}

// shares lists the directories that belong to both APIs.
export const shares = async (ask = request) => (await (await ask('/v2/shares')).json()).shares;

const maxForm = 10 << 20; // the default of --max-body-bytes

// write stores a value, text or bytes. Without a ttl (in seconds) the key is permanent. It sends a form,
// because a gateway may pass on only /v2/keys. A form can have three times the size of its value, so a
// value whose form is too large goes to /v2/raw.
/** @type {Api['write']} */
export async function write(key, value, conditions, ttl, signal) {
  const bytes = typeof value === 'string' ? new TextEncoder().encode(value) : value;
  const query = { ...conditions, ttl: ttl || undefined };
  const form = 'value=' + forURL(asCharacters(bytes));
  const headers = { 'Content-Type': 'application/x-www-form-urlencoded' };
  try {
    if (form.length < maxForm) return { ...(await written(keyURL(key, query), { method: 'PUT', body: form, headers }, signal)).node, key };
  } catch (error) {
    if (error.code !== codes.invalidForm && error.status !== 413) throw error;
  }
  return { ...(await written(urlOf(toBytes(key), query, '/v2/raw'), { method: 'PUT', body: bytes }, signal)).node, key };
}

// transact makes all writes, or none.
/** @param {object[]} ops @param {Wanted} signal */
export const transact = (ops, signal) => written('/v2/txn', { method: 'POST', body: JSON.stringify({ ops }) }, signal);

// fitting returns the first writes that fit into so many bytes, and at least one.
/** @type {<T>(writes: T[], bytes: number, sizeOf: (write: T) => number) => T[]} */
export function fitting(writes, bytes, sizeOf) {
  let size = 0;
  return writes.filter((one, i) => {
    size += sizeOf(one);
    return i === 0 || size <= bytes;
  });
}

// opOn begins the operation of a transaction. With a node, it writes that node's value or directory.
/** @param {string} key @param {Partial<KeyNode>} [node] */
export function opOn(key, node) {
  const key64 = btoa(toBytes(key));
  return node ? { method: 'PUT', key64, dir: node.dir, value: node.value, value64: node.value64 } : { method: 'DELETE', key64 };
}

// setTTL writes the value again, because a refresh would tell no watcher.
/** @type {Api['setTTL']} */
export const setTTL = (node, ttl, signal) => write(node.key, node.bytes, { prevIndex: node.modifiedIndex }, ttl, signal);

// rename moves a value and its TTL in one transaction, if the key is unchanged and the name is free.
/** @type {Api['rename']} */
export async function rename(node, to, signal) {
  const { key, ttl = 0, expiration, modifiedIndex } = node;
  checkPath(to);
  await transact([
    { ...opOn(key), prevIndex: modifiedIndex },
    { ...opOn(to, node), prevExist: false, ttl: expiration && Math.max(1, ttl) },
  ], signal);
}

/** @type {Required<Api>['makeDir']} */
export async function makeDir(key, ttl, signal) {
  const url = keyURL(asDir(key), { dir: true, prevExist: false, ttl: ttl || undefined });
  return (await written(url, { method: 'PUT' }, signal)).node;
}

// remove returns the index of the removal.
/** @type {Api['remove']} */
export async function remove(node, signal) {
  const url = node.dir ? keyURL(inside(node.key), { recursive: true }) : keyURL(node.key, { prevIndex: node.modifiedIndex });
  return (await written(url, { method: 'DELETE' }, signal)).node.modifiedIndex;
}

// removeAll removes a directory, or returns null if it has grown since it was counted. v2 has no
// condition for that, so it counts again just before.
/** @type {Api['removeAll']} */
export async function removeAll(dir, counted, signal) {
  const keys = await countKeys(dir, !counted.lacksHidden);
  return keys > counted.keys ? null : { keys, index: await remove({ key: dir, dir: true }, signal) };
}

// watch yields each change since a tree was read, and calls begun when the server has taken the request.
// The tree's roots narrow the watch down for a user who may not read everything. Only root may watch all
// hidden keys, so for other users the watch names the hidden key that is shown.
/** @type {Api['watch']} */
export async function* watch({ tree, hiddenKey, signal, begun }) {
  const query = { wait: true, recursive: true, stream: true, heartbeat: 20, encoding: 'base64' };
  const waitIndex = tree.index ? tree.index + 1 : undefined;
  const paths = tree.roots.map(({ key, kind }) => (kind === 'key' ? key : inside(key)));
  if (hiddenKey && permitsAll(session.grants, hiddenKey)) paths.push(inside(hiddenKey));
  const only = paths.map((path) => '&only=' + forURL(toBytes(path))).join('');
  const { answer: response } = await withHidden((hidden) => (
    request(keyURL('/', { ...query, waitIndex, hidden }) + only, { signal })));
  begun(response.headers.get('X-Etcd-Cluster-Id') ?? '', Number(response.headers.get('X-Etcd-Index')));
  yield* lines(response);
}

// isGap reports whether an event stands for a time in which the page did not watch (see listen in live.js).
/** @param {Change} event */
export const isGap = (event) => !event.node.key;

/** @param {{action: string}} event */
export const removed = (event) => ['delete', 'expire', 'compareAndDelete'].includes(event.action);

// lines yields the JSON lines of an answer as they come.
/** @param {Response} response */
export async function* lines(response) {
  const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  try {
    for (;;) {
      const { done, value } = await reader.read();
      if (done) return;
      const parts = (rest + value).split('\n');
      rest = parts.pop() ?? '';
      for (const line of parts) if (line) yield parse(line);
    }
  } finally {
    reader.cancel().catch(() => {}); // the caller may stop early
  }
}

const maxRemembered = 4 << 20; // characters of values

// remembered returns the events at and below a key that the server still knows, oldest first. It
// returns none if their values are too long. reach limits it to the server's last so many changes.
/** @type {Required<Api>['remembered']} */
export async function remembered(key, dir, signal, reach) {
  if (dir && !readsBelow(key)) return [];
  const query = { wait: true, stream: true, waitTimeout: 0, encoding: 'base64', recursive: dir };
  /** @param {number | string} waitIndex */
  const ask = (waitIndex) => request(keyURL(dir ? inside(key) : key, { ...query, waitIndex }), { signal });
  const first = reach ? Math.max(1, (await list(key, { limit: 1 })).index - reach) : 1;
  let response;
  try {
    response = await ask(first);
  } catch (error) {
    const oldest = /\[(\d+)\/\d+\]/.exec(error.cause);
    if (error.code !== codes.historyCleared || !oldest) throw error;
    response = await ask(oldest[1]);
  }
  const events = [];
  let length = 0;
  for await (const event of lines(response)) {
    for (const node of [event.node, event.prevNode]) length += (node?.value ?? node?.value64 ?? '').length;
    if (length > maxRemembered) return [];
    if (event.node) events.push(event);
  }
  return events;
}
