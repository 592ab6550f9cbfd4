// The users and roles of the v3 API. v2.js describes the exported functions.
import { atOnce, everything, guards, holder } from '../api.js';
import { ask } from '../v3/api.js';
import { dirOf, end as endOf } from '../v3/names.js';

/** @typedef {{permType?: string, key?: string, range_end?: string}} Permission READ has no permType */

/** @type {(permission: Permission) => Grant} */
function grantOf(permission) {
  const [key, end] = [atob(permission.key ?? ''), atob(permission.range_end ?? '')];
  if (key <= '\0' && end === '\0') return everything;
  return end === endOf(key) ? { key, prefix: true } : { key, end };
}

/** @type {(name: string, token?: string) => Promise<Role>} */
async function readRole(name, token) {
  if (name === 'root') return { name, read: [everything], write: [everything] }; // it need not exist
  /** @type {{perm?: Permission[]}} */
  const { perm = [] } = await ask('auth/role/get', { role: name }, { token });
  /** @param {string} other */
  const without = (other) => perm.filter(({ permType = 'READ' }) => permType !== other).map(grantOf);
  return { name, read: without('WRITE'), write: without('READ') };
}

// readRoles finds no roles for a user who has been deleted, and whose certificate may still be valid.
/** @param {string} user @param {string} token */
async function readRoles(user, token) {
  /** @type {{roles?: string[]}} */
  const { roles: names = [] } = await ask('auth/user/get', { name: user }, { token }).catch((error) => {
    if (!/user name not found/.test(error.message)) throw error;
    return {};
  });
  const roles = [];
  for (let at = 0; at < names.length; at += atOnce) {
    roles.push(...await Promise.all(names.slice(at, at + atOnce).map((name) => readRole(name, token))));
  }
  return roles;
}

/** @type {Access['caller']} */
export async function caller({ name, token }) {
  const { enabled = false } = await ask('auth/status', {}, { token });
  const user = name || (guards.includes('ca') ? await holder() : '');
  if (!enabled || !user) return { enabled, user: '', roles: [] };
  return { enabled, user, roles: await readRoles(user, token) };
}

export const guest = async () => undefined;

/** @type {Access['rootFor']} */
export function rootFor({ key, prefix, end }) {
  if (end) return null;
  return prefix ? { key: dirOf(key), kind: 'dir' } : { key, kind: 'key' };
}
