// What the view Access shows. A root gets the server's view of both APIs, which `pando auth export` prints.
// Any other user gets their own roles in one API.
import { everything, request } from '../api.js';
import { toBytes, toName, visible } from '../escapes.js';
import * as byteNames from '../v3/names.js';
import { sessionOf } from './session.js';
import { grantOf } from './v2.js';
import { inWords, patternOf } from './words.js';

/**
 * @typedef {{pattern: string, words: string}} Right
 * @typedef {{name?: string, only?: string}} Holder has no name for anybody. only is the API, unless it is both
 * @typedef {{name?: string, label?: string, read: Right[], write: Right[], users: Holder[]}} Line label replaces a name
 * @typedef {{whole: boolean, refused?: boolean, notes: string[], lines: Line[]}} Survey
 *
 * @typedef {Partial<Record<'read' | 'write', (string | string[])[]>>} Section
 * @typedef {{readwrite?: string[], read?: string[], v2?: Section, v3?: Section}} RoleEntry
 * @typedef {string[] | Partial<Record<string, string[]>>} UserEntry
 * @typedef {{roles: Record<string, RoleEntry>, users: Record<string, UserEntry>, notes?: string[]}} AccessFile
 */

/** @type {(spelling: Pick<Api, 'names' | 'version'>, grant: Grant) => Right} */
const rightOf = (spelling, grant) => ({ pattern: patternOf(spelling, grant), words: inWords(spelling, grant) });

// bytesIn reads a name of the file, or a key of a range. Other patterns are plain text.
/** @type {Rename} */
const bytesIn = (text) => (text.startsWith('base64:') ? atob(text.slice(7)) : toBytes(text));

// nameIn returns the name of a user or a role of the file, as people read it.
/** @type {Rename} */
export const nameIn = (text) => visible(toName(bytesIn(text)));

/** @type {(pattern: string | string[]) => Grant} */
function grantOfV3(pattern) {
  if (Array.isArray(pattern)) return { key: bytesIn(pattern[0]), end: bytesIn(pattern[1]) };
  const key = toBytes(pattern);
  return key.endsWith('*') ? { key: key.slice(0, -1), prefix: true } : { key };
}

// rightOfPath explains a path of the file, which counts in both APIs.
/** @type {(path: string) => Right} */
function rightOfPath(path) {
  const key = toBytes(path);
  if (/[*/]$/.test(key)) return rightOf({ names: byteNames, version: '' }, { key: key.replace(/\*$/, ''), prefix: true });
  const pattern = visible(byteNames.title(key));
  return { pattern, words: `${pattern} and all keys below it` };
}

/** @type {(role: RoleEntry, kind: 'read' | 'write') => Right[]} */
function rightsIn({ readwrite = [], read = [], v2, v3 }, kind) {
  /** @param {string} version @param {Grant} grant */
  function inOneAPI(version, grant) {
    const { pattern, words } = rightOf({ names: byteNames, version }, grant);
    return { pattern, words: `in ${version}: ${words}` };
  }
  const paths = kind === 'read' ? [...readwrite, ...read] : readwrite;
  return [
    ...paths.map(rightOfPath),
    ...(v2?.[kind] ?? []).map((pattern) => inOneAPI('v2', grantOf(toBytes(String(pattern))))),
    ...(v3?.[kind] ?? []).map((pattern) => inOneAPI('v3', grantOfV3(pattern))),
  ];
}

// holdersIn returns the users of each role, and those without a role under ''.
/** @param {AccessFile['users']} users */
function holdersIn(users) {
  /** @type {Map<string, Holder[]>} */
  const holders = new Map();
  for (const [user, entry] of Object.entries(users)) {
    const { v2 = [], v3 = [] } = Array.isArray(entry) ? { v2: entry, v3: entry } : entry;
    const roles = new Set([...v2, ...v3]);
    for (const role of roles.size ? roles : ['']) {
      const [inV2, inV3] = [v2.includes(role), v3.includes(role)];
      if (!holders.has(role)) holders.set(role, []);
      holders.get(role)?.push({ name: nameIn(user), only: inV2 === inV3 ? undefined : inV2 ? 'v2' : 'v3' });
    }
  }
  return holders;
}

// linesIn lists the roles of a file. The file omits the role root, and the user root, whom passwords need.
/** @type {(file: AccessFile, hasPasswords: boolean) => Line[]} */
function linesIn({ roles, users }, hasPasswords) {
  const holders = holdersIn(users);
  const all = [rightOf({ names: byteNames, version: '' }, everything)];
  const root = { name: 'root', read: all, write: all, users: [...hasPasswords ? [{ name: 'root' }] : [], ...holders.get('root') ?? []] };
  const others = Object.entries(roles).map(([name, role]) => {
    const anybody = name === 'guest' && (role.v2 || !role.v3 || role.read || role.readwrite) ? [{ only: 'v2' }] : [];
    return { name: nameIn(name), read: rightsIn(role, 'read'), write: rightsIn(role, 'write'), users: [...anybody, ...holders.get(name) ?? []] };
  });
  const roleless = holders.has('') ? [{ label: 'no role', read: [], write: [], users: holders.get('') ?? [] }] : [];
  return [...others.filter(({ name }) => name === 'guest'), root, ...others.filter(({ name }) => name !== 'guest'), ...roleless];
}

// ownSurvey has what anybody may do in one API, and the roles of a session.
/** @type {(api: Api, session: Session) => Promise<Survey>} */
async function ownSurvey(api, { restricted, roles, user }) {
  /** @param {Role | undefined} role @param {Holder} holder */
  const lineOf = (role, holder) => ({
    name: role?.name && visible(role.name), label: 'no sign-in', users: [holder],
    read: role?.read.map((grant) => rightOf(api, grant)) ?? [], write: role?.write.map((grant) => rightOf(api, grant)) ?? [],
  });
  if (!restricted && !roles.length) {
    const anybody = lineOf({ name: '', read: [everything], write: [everything] }, {});
    return { whole: false, notes: [`${api.version} has no passwords, so anybody may read and write its keys.`], lines: [anybody] };
  }
  const own = roles.filter((role) => !role.guest).map((role) => lineOf(role, { name: visible(user) }));
  return { whole: false, notes: [], lines: [lineOf(await (await api.loadAccess()).guest(), {}), ...own] };
}

const noLeader = new Error('the cluster has no leader.');

// explain replaces the error of a member that has no leader, because such errors name other causes.
/** @param {Failure} error @returns {Promise<never>} */
async function explain(error) {
  if (error.denied) throw error;
  const lacksLeader = await request('/ui/cluster.json').then((r) => r.json()).then((now) => !now.leader, () => false);
  throw lacksLeader ? noLeader : error;
}

/** @type {(api: Api, query: string, signal: AbortSignal) => Promise<any>} */
export const askAccess = async (api, query, signal) => (await api.request('/v2/access' + query, { signal }).catch(explain)).json();

// unserved explains a failure of /v2/access. A gateway may respond to that route in any way.
/** @param {Failure} error */
const unserved = ({ status }) => `The other roles and users cannot be read${status ? ` (status ${status})` : ''}. `
  + 'They need /v2/access, which a gateway may not pass on.';

// survey reads the user's roles first, because they may have changed. It does not repeat a refused
// request for the whole view, because each refusal is recorded. last is the result of the last call.
/** @type {(api: Api, signal: AbortSignal, last?: Survey) => Promise<Survey>} */
export async function survey(api, signal, last) {
  const session = await sessionOf(api).catch(explain);
  if (session.typed) throw new Error('they need /v2/auth/self, which a gateway may not pass on.');
  const refusedBefore = !!last?.refused && !session.roles.some((role) => role.name === 'root');
  if (!session.manages || refusedBefore) return { ...await ownSurvey(api, session), refused: refusedBefore };
  try {
    /** @type {AccessFile} */
    const file = await askAccess(api, '', signal);
    return { whole: true, notes: file.notes ?? [], lines: linesIn(file, !!session.user) };
  } catch (error) {
    if (error === noLeader) throw error;
    const own = await ownSurvey(api, session);
    if (error.denied) return { ...own, refused: true };
    return { ...own, notes: [...own.notes, unserved(error)] };
  }
}
