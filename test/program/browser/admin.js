// What root does while somebody else uses the page. Every user's password is "p", and root's is "r".
const assert = require('node:assert/strict');
const { ask3 } = require('./page.js');

/** @param {string} url @param {string} method @param {string} path @param {string} [body] */
async function asRoot(url, method, path, body) {
  const response = await fetch(`${url}/v2/${path}`, { method, body, headers: { Authorization: 'Basic ' + btoa('root:r') } });
  const text = await response.text();
  assert.ok(response.ok, `${method} ${path}: ${text}`);
  return text;
}

/**
 * @typedef {object} Admin Its patterns are those of v2, and give the right to read unless they are named write.
 * @property {(key: string) => Promise<unknown>} put
 * @property {(key: string) => Promise<unknown>} remove
 * @property {(role: string, read: string[], write?: string[]) => Promise<unknown>} addRole
 * @property {(role: string) => Promise<unknown>} removeRole
 * @property {(user: string, password: string) => Promise<unknown>} setPassword
 * @property {(user: string, roles: string[]) => Promise<unknown>} addUser
 * @property {(role: string, pattern: string) => Promise<unknown>} grant
 * @property {(role: string, pattern: string) => Promise<unknown>} revoke
 */

/** @type {(url: string) => Admin} */
function adminOfV2(url) {
  /** @param {string} path @param {object} body */
  const change = (path, body) => asRoot(url, 'PUT', 'auth/' + path, JSON.stringify(body));
  return {
    put: (key) => asRoot(url, 'PUT', 'raw' + key, 'value of ' + key),
    remove: (key) => asRoot(url, 'DELETE', `keys${key}?recursive=true`),
    addRole: (role, read, write) => change('roles/' + role, { role, permissions: { kv: { read, write } } }),
    removeRole: (role) => asRoot(url, 'DELETE', 'auth/roles/' + role),
    setPassword: (user, password) => change('users/' + user, { user, password }),
    addUser: (user, roles) => change('users/' + user, { user, password: 'p', roles }),
    grant: (role, pattern) => change('roles/' + role, { role, grant: { kv: { read: [pattern] } } }),
    revoke: (role, pattern) => change('roles/' + role, { role, revoke: { kv: { read: [pattern] } } }),
  };
}

// rangeOf also takes "a..b".
/** @param {string} pattern */
function rangeOf(pattern) {
  const [key, end = ''] = pattern.replace(/(.*)(.)\*$/, (_, start, last) => (
    `${start}${last}..${start}${String.fromCharCode(last.charCodeAt(0) + 1)}`)).split('..');
  return { key: btoa(key), range_end: btoa(end) };
}

/** @type {(url: string) => Promise<Admin>} */
async function adminOfV3(url) {
  const { token } = await ask3(url, 'auth/authenticate', { name: 'root', password: 'r' });
  /** @param {string} path @param {object} body */
  const ask = (path, body) => ask3(url, path, body, token);
  return {
    put: (key) => ask('kv/put', { key: btoa(key), value: btoa('value of ' + key) }),
    remove: (key) => ask('kv/deleterange', rangeOf(key + '*')),
    async addRole(name, read, write = []) {
      await ask('auth/role/add', { name });
      for (const pattern of read) await ask('auth/role/grant', { name, perm: rangeOf(pattern) });
      for (const pattern of write) {
        await ask('auth/role/grant', { name, perm: { ...rangeOf(pattern), permType: read.includes(pattern) ? 'READWRITE' : 'WRITE' } });
      }
    },
    removeRole: (role) => ask('auth/role/delete', { role }),
    setPassword: (name, password) => ask('auth/user/changepw', { name, password }),
    async addUser(user, roles) {
      await ask('auth/user/add', { name: user, password: 'p' });
      for (const role of roles) await ask('auth/user/grant', { user, role });
    },
    grant: (name, pattern) => ask('auth/role/grant', { name, perm: rangeOf(pattern) }),
    revoke: (role, pattern) => ask('auth/role/revoke', { role, ...rangeOf(pattern) }),
  };
}

module.exports = { asRoot, adminOfV2, adminOfV3 };
