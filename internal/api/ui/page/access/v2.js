// The users and roles of the v2 API. v3.js has functions of the same names.
import { request } from '../api.js';
import { fromText, hasDots, inside, top } from '../names.js';

/** @typedef {{role: string, permissions: {kv: Record<'read' | 'write', string[] | null>}}} StoredRole */

/** @param {string} path @param {string} [login] */
const get = async (path, login) => (await request('/v2/auth/' + path, {}, login)).json();

/** @type {(pattern: string) => Grant} */
export function grantOf(pattern) {
  if (!pattern.endsWith('*')) return { key: pattern };
  return { key: pattern === '/*' ? '' : pattern.slice(0, -1), prefix: true };
}

/** @type {(role: StoredRole) => Role} */
const roleOf = ({ role: name, permissions: { kv: { read, write } } }) => (
  { name, guest: name === 'guest', read: (read ?? []).map(grantOf), write: (write ?? []).map(grantOf) });

// caller asks who the server takes a login for.
/** @type {Access['caller']} */
export async function caller(login) {
  const { enabled, user, roles } = await get('self', login.basic);
  return { enabled, user, roles: roles.map(roleOf) };
}

// guest returns the role of clients without a password, if there is one.
/** @type {Access['guest']} */
export const guest = async () => (await get('self', '')).roles.map(roleOf).find((/** @type {Role} */ r) => r.guest);

// rootFor returns the entry of the tree for a grant, or null if the tree cannot show it.
/** @type {Access['rootFor']} */
export function rootFor({ key, prefix }) {
  const path = fromText(key);
  if (hasDots(path)) return null;
  if (prefix && (!key || key === inside(path))) return { key: path, kind: 'dir' };
  return key === path && key !== top ? { key, kind: prefix ? 'stem' : 'key' } : null;
}
