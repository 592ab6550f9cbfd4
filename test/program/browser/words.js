// What Access says about each pattern is compared with what the server allows. The argument is the API.
const assert = require('node:assert/strict');
const { adminOfV2, adminOfV3 } = require('./admin.js');
const { ask3, journey, leave } = require('./page.js');
const { userOf } = require('./past.js');

const patterns = ['/*', '/app', '/app/', '/app*', '/app/*', '/app/x', '/app/x/*', '/a*/x', 'app*'];
const ranges = ['/app../apple', '/app/x..\0', '\0..\0'];
const keys = ['/a', '/app', '/app/x', '/app/x/y', '/app0', '/apple', '/a*/x', '/z'];

// meanings are the phrases of the view, each with the keys that a reader takes it to cover.
/** @type {[RegExp, (key: string, first: string, second: string) => boolean][]} */
const meanings = [
  [/^all keys$/, () => true],
  [/^no key,/, () => false],
  [/^only the key (\S+)$/, (key, name) => key === name],
  [/^the key or directory (\S+?)\/?$/, (key, name) => key === name],
  [/^all keys that begin with (\S+)$/, (key, start) => key.startsWith(start)],
  [/^all keys below (\S+), not \1 itself$/, (key, dir) => key.startsWith(dir + '/')],
  [/^(\S+)\/ and all keys below it$/, (key, dir) => key === dir || key.startsWith(dir + '/')],
  [/^all keys from (\S+) on$/, (key, from) => key >= from],
  [/^all keys from (\S+) up to, but not including, (\S+)$/, (key, from, to) => key >= from && key < to],
];

/** @param {string} words @param {string} key */
function covers(words, key) {
  for (const [phrase, meaning] of meanings) {
    const found = phrase.exec(words.replace(/^in v.: /, ''));
    if (found) return meaning(key, found[1], found[2]);
  }
  assert.fail(`unknown words: ${words}`);
}

// mayRead asks the server. A v2 key also goes by its name with a final slash.
/** @param {string} url @param {string} api @param {string} name @param {string} key */
async function mayRead(url, api, name, key) {
  if (api === 'v3') {
    const { token } = await ask3(url, 'auth/authenticate', { name, password: 'p' });
    return ask3(url, 'kv/range', { key: btoa(key) }, token).then(() => true, () => false);
  }
  const headers = { Authorization: 'Basic ' + btoa(name + ':p') };
  const responses = await Promise.all([key, key + '/'].map((path) => fetch(`${url}/v2/keys${path}`, { headers })));
  return responses.some(({ status }) => status !== 401);
}

journey({}, async (page, url, api) => {
  const { go, click, signIn } = userOf(page, url);
  const v3 = api === 'v3';
  const admin = v3 ? await adminOfV3(url) : adminOfV2(url);
  const roles = (v3 ? [...patterns, ...ranges] : patterns).map((pattern, i) => ({ pattern, name: `role${10 + i}` }));
  for (const { name, pattern } of roles) {
    await admin.addRole(name, [pattern]);
    await admin.addUser(name, [name]);
  }
  await leave(page, url);
  await go(v3 ? 'v3-access' : 'access');
  await click('Sign in');
  await signIn('root', 'r');
  for (const { name, pattern } of roles) {
    const words = await page.getByRole('row', { name }).locator('[data-label="may read"] small').innerText();
    for (const key of v3 ? [...keys, '/app/', 'app'] : keys) {
      assert.equal(covers(words, key), await mayRead(url, api, name, key), `${key}, for ${pattern}: ${words}`);
    }
  }
});
