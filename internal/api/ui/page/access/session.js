// Finds out who the user is, and where their tree begins. Rights only spare the page requests that
// would be refused and recorded. The server still decides about each request.
import { everything, guards, holder, isAbsent, keyURL, openSession, request, rootOf } from '../api.js';
import { encode } from '../names.js';
import { inWords } from './words.js';

const maxRoots = 100; // each takes a request
const maxRootsInURL = 6000; // bytes of their names in v2's watch; nginx allows 8 KB for the whole URL
const widestFirst = ['dir', 'stem', 'key'];

/** @param {Root[]} roots */
const fit = (roots) => roots.length <= maxRoots && encode(roots.map(({ key }) => key).join('/')).length <= maxRootsInURL;

// topOf chooses the top of the tree. It drops the entries that another entry covers, and the last ones
// if there are too many.
/** @param {Names} names @param {Root[]} all */
function topOf(names, all) {
  /** @type {Root[]} */
  let roots = [];
  for (const root of all) {
    if (rootOf({ names, roots }, root.key)) continue;
    const more = [...roots.filter(({ key }) => !rootOf({ names, roots: [root] }, key)), root];
    if (fit(more)) roots = more;
  }
  return roots.sort((a, b) => (a.key < b.key ? -1 : 1));
}

/** @param {Access} access @param {Grant[]} grants */
const rootsFor = (access, grants) => grants.flatMap((grant) => access.rootFor(grant) ?? [])
  .sort((a, b) => widestFirst.indexOf(a.kind) - widestFirst.indexOf(b.kind));

/** @type {(api: Api, key: string) => Promise<Root>} */
async function rootAt(api, key) {
  const { at, dir } = await api.look(key);
  return { key: at ?? key, kind: at || dir ? 'dir' : 'key' };
}

// rootsWith adds an entry for a readable key that the tree lacks.
/** @param {Api} api @param {Root[]} roots @param {string} key */
export async function rootsWith(api, roots, key) {
  const { names, session: { barred, grants } } = api;
  const granted = barred ? [] : rootsFor(await api.loadAccess(), grants);
  const root = rootOf({ names, roots: granted }, key) ?? await rootAt(api, key);
  return topOf(names, [root, ...roots]);
}

// omissions says what the user may read besides the tree.
/** @param {Api} api @param {Access} access @param {Grant[]} grants @param {Root[]} roots */
function omissions(api, access, grants, roots) {
  const { names } = api;
  const [first, ...others] = grants.filter((grant) => {
    const own = access.rootFor(grant);
    if (own) return !rootOf({ names, roots }, own.kind === 'stem' ? names.parent(own.key) : own.key);
    return !rootOf({ names, roots }, names.top);
  });
  if (!first) return '';
  return `You may read ${inWords(api, first)}${others.length ? ', and more (see Access)' : ''}. `
    + 'The tree cannot list them all. Enter the path of a key to open it.';
}

// typedSession is for a gateway that does not pass on the question for the roles. The user types the directories.
/** @type {(api: Api, login: Login) => Session} */
function typedSession({ names }, login) {
  const keys = [...new Set(login.paths?.match(/[^\s,*]+/g)?.map(names.fromText) ?? [names.top])];
  return { ...openSession(names.top), known: true, login, user: login.name, typed: true, roots: keys.map((key) => ({ key, kind: 'dir' })) };
}

// checkedSession tries a password, and changes nothing.
/** @param {Api} api @param {Fields} fields */
export async function checkedSession(api, { user, password, paths }) {
  const next = await api.loginOf(user, password).then((login) => sessionOf(api, { ...login, paths })).catch((error) => {
    throw error.denied ? new Error(`Wrong name or password for ${api.version} keys.`) : error;
  });
  for (const { key } of next.typed ? next.roots : []) {
    await request(keyURL(api.names.inside(key), { values: false, limit: 1 }), {}, next.login.basic).catch((error) => {
      if (error.denied) throw new Error('Wrong name or password, or you have to name other directories.');
      if (!isAbsent(error)) throw error;
    });
  }
  return next;
}

// sessionOf asks the server for the rights of a login.
/** @type {(api: Api, login?: Login) => Promise<Session>} */
export async function sessionOf(api, login = api.session.login) {
  const access = await api.loadAccess();
  const caller = await access.caller(login).catch((error) => {
    if (error.status !== 404 || api.version !== 'v2') throw error;
  });
  if (!caller) return typedSession(api, login);
  const { enabled, roles } = caller;
  const user = caller.user || login.name;
  const isRoot = roles.some((role) => role.name === 'root');
  const otherIsGuarded = guards.includes(api.version === 'v2' ? 'v3' : 'v2');
  const sharesNeedLogin = otherIsGuarded && guards.includes('shares');
  // The role guest, which comes with every certificate, could get the whole watch refused.
  const usable = sharesNeedLogin && caller.user && !login.name ? roles.filter((role) => !role.guest) : roles;
  const grants = enabled ? usable.flatMap((role) => role.read) : [everything];
  const roots = topOf(api.names, rootsFor(access, grants));

  // A name or a certificate that this API does not know may belong to the other API's root.
  const mayBeOtherRoot = !caller.user && !!(login.name || await holder());
  const manages = isRoot || (otherIsGuarded ? mayBeOtherRoot : !enabled);
  const hasLogin = enabled ? !!caller.user : mayBeOtherRoot;
  const barred = sharesNeedLogin && !hasLogin && roots[0]?.key === api.names.top;

  let note = omissions(api, access, grants, roots);
  if (barred) note = 'Shared directories need a sign-in. Without it, the page cannot search or follow all keys.';
  else if (!grants.length && !user) note = 'Sign in to see the keys.';
  else if (!grants.length) note = `${user} has no role that may read keys. Ask root for one.`;
  return {
    known: true, typed: false, login, user, grants, manages, barred, note,
    roles: enabled ? roles : [], restricted: enabled && !isRoot,
    roots: barred && api.version === 'v3' ? [] : roots, // v3 cannot list the top without all below it
  };
}
