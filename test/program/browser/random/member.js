// The server, as another client with a good connection sees it. Every password is "r".

/** @type {Record<string, {read: string[], write: string[]}>} the directories at the top */
const rights = {
  root: { read: ['a', 'b', 'c'], write: ['a', 'b', 'c'] },
  ann: { read: ['a', 'b'], write: ['a'] },
  bob: { read: ['b'], write: ['b'] },
};

/** @typedef {Map<string, string | null>} Keys A directory has no value, and its path ends with a slash. */
/** @typedef {{key?: string, value: string, dir?: boolean, nodes?: KeyNode[]}} KeyNode */

const asV2Root = () => ({ Authorization: 'Basic ' + btoa('root:r') });

class Member {
  token = '';
  writes = 0;

  /** @param {typeof fetch} send */
  constructor(send) {
    this.send = send;
  }

  /** @param {string} method @param {string} path */
  async v2(method, path) {
    return (await this.send('/v2/keys' + path, { method, cache: 'no-store', headers: asV2Root() })).json();
  }

  /** @param {string} path @param {object} body */
  async v3(path, body) {
    const response = await this.send('/v3/' + path, { method: 'POST', body: JSON.stringify(body), headers: { Authorization: this.token } });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
    return response.json();
  }

  /** @param {string} path @param {object} [body] */
  async auth2(path, body) {
    const response = await this.send('/v2/auth/' + path, { method: 'PUT', body: JSON.stringify(body), headers: asV2Root() });
    if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  }

  // setUp gives an empty server a v3 key, the users, and passwords in both APIs.
  async setUp() {
    this.token = '';
    await this.put('v3', '/a/x');
    for (const [name, { read, write }] of Object.entries(rights)) {
      const kv = { read: read.map((dir) => `/${dir}/*`), write: write.map((dir) => `/${dir}/*`) };
      if (name !== 'root') await this.auth2('roles/' + name, { role: name, permissions: { kv } });
      await this.auth2('users/' + name, { user: name, password: 'r', roles: [name] });
      await this.v3('auth/role/add', { name });
      for (const dir of read) {
        const perm = { permType: write.includes(dir) ? 'READWRITE' : 'READ', key: btoa(`/${dir}/`), range_end: btoa(`/${dir}0`) };
        await this.v3('auth/role/grant', { name, perm });
      }
      await this.v3('auth/user/add', { name, password: 'r' });
      await this.v3('auth/user/grant', { user: name, role: name });
    }
    await this.auth2('roles/guest', { role: 'guest', permissions: { kv: {} } });
    await this.v3('auth/enable', {});
    await this.auth2('enable');
  }

  async signIn() {
    this.token = '';
    this.token = (await this.v3('auth/authenticate', { name: 'root', password: 'r' })).token;
  }

  // put writes a new value, which names the directory at the top. v2 may refuse the key.
  /** @param {string} api @param {string} key */
  put(api, key) {
    const value = `<${key[1]}-other-${++this.writes}>`;
    return api === 'v2' ? this.v2('PUT', `${key}?value=${value}`) : this.v3('kv/put', { key: btoa(key), value: btoa(value) });
  }

  /** @param {string} api @param {string} key */
  remove(api, key) {
    return api === 'v2' ? this.v2('DELETE', key + '?recursive=true') : this.v3('kv/deleterange', { key: btoa(key), range_end: btoa(key + '~') });
  }

  /** @param {string} api */
  async keys(api) {
    /** @type {Keys} */
    const all = new Map();
    /** @param {KeyNode} node */
    function add({ key = '', dir, value, nodes }) {
      all.set(dir ? key + '/' : key, dir ? null : value);
      nodes?.forEach(add);
    }
    if (api === 'v2') {
      add((await this.v2('GET', '/?recursive=true&hidden=true')).node);
      return all;
    }
    const { kvs = [] } = await this.v3('kv/range', { key: btoa('/'), range_end: btoa('0') });
    for (const { key, value = '' } of kvs) {
      all.set(atob(key), atob(value));
      for (const slash of atob(key).matchAll(/\//g)) all.set(atob(key).slice(0, slash.index + 1), null);
    }
    return all;
  }
}

module.exports = { asV2Root, rights, Member };
