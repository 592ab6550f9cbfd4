// Users with all kinds of roles sign in to one API, which the argument names. Both APIs have
// passwords, and a directory is shared.
const assert = require('node:assert/strict');
const { adminOfV2, adminOfV3, asRoot } = require('./admin.js');
const { ask3, journey, leave, scene, until } = require('./page.js');
const { userOf } = require('./past.js');

/**
 * @typedef {ReturnType<typeof userOf> & {api: 'v2' | 'v3', admin: import('./admin.js').Admin,
 *   refused: string[]}} User refused has the page's requests that were not allowed
 */

// Each case is a user with one role of the same name. v2 and v3 are the top of the tree.
const cases = [
  { name: 'app', read: ['/app/*', '/app/sub/*', '/app/x'], v2: ['/app'], v3: ['/app/'], key: '/app/x' },
  { name: 'all', read: ['/*'], v2: ['/app', '/apple', '/cfg', '/other', '/svc'], v3: ['/'], key: '/apple' },
  { name: 'stem', read: ['/app*'], v2: ['/app'], v3: ['/app*'], key: '/app/x', beyond: '/apple' },
  { name: 'one', read: ['/cfg/one'], v2: ['/cfg/one'], v3: ['/cfg/one'], key: '/cfg/one' },
  { name: 'web', read: ['/svc/web*'], v2: [], v3: ['/svc/web*'], key: '/svc/web', beyond: '/svc/web1', fresh: '/svc/web' },
  { name: 'two', read: ['/app/*', '/new/*'], v2: ['/app', '/new'], v3: ['/app/', '/new/'], key: '/new/n', fresh: '/new/n' },
];

/** @param {User} user @param {string} key */
const entry = ({ page }, key) => page.locator(`[role=treeitem][title="${key}"]:not([aria-expanded])`);

/** @param {User} user @param {string} key */
const showsValue = ({ page }, key) => (
  page.waitForFunction((text) => document.querySelector('textarea')?.value === text, 'value of ' + key));

/** @param {User} user @param {string} name */
const view = ({ page }, name) => page.locator('header').getByRole('link', { name, exact: true }).press('Enter');

// arrive loads the page anew.
/** @param {User} user */
async function arrive({ page, url, api, go }, key = '') {
  await leave(page, url);
  await go((api === 'v3' ? 'v3=' : '') + key);
}

/** @param {User} user @param {string} name */
async function become(user, name) {
  await view(user, 'Keys');
  await user.page.locator('.detail > h1', { hasText: /^(All|Your) keys$/ }).waitFor();
  await user.page.locator('#user').click();
  await user.signIn(name, 'p');
}

// followsKey checks that the open key is in the tree, and is live.
/** @param {User} user @param {string} key */
async function followsKey(user, key) {
  await entry(user, key).waitFor();
  await user.admin.remove(key);
  await user.sees('This key was removed.');
  await user.admin.put(key);
  await entry(user, key).waitFor();
}

/** @param {User} user @param {(typeof cases)[number]} role */
async function findsKeys(user, { key, beyond, fresh, ...tops }) {
  const { page, api, admin, find, sees, hasTop } = user;
  await hasTop(tops[api]);
  assert.equal(await page.getByLabel('hidden').count(), 0);
  if (fresh) await admin.put(fresh);
  for (const text of [key.slice(key.lastIndexOf('/') + 1), 'value of']) {
    await page.getByLabel('Find a key').fill(key.slice(0, 3)); // which asks for suggestions
    await find(text);
    await page.getByRole('region', { name: 'Found' }).getByRole('link', { name: key, exact: true }).click();
    await showsValue(user, key);
  }
  await entry(user, key).click();
  await sees('Your roles do not let you change this key.');
  await followsKey(user, key);
  if (!beyond) return;
  await admin.put(beyond);
  if (api === 'v3') await entry(user, beyond).click();
  else {
    await sees('The tree cannot list them all.');
    await find(beyond);
  }
  await showsValue(user, beyond);
  await followsKey(user, beyond);
}

/** @param {User} user */
async function eachRole(user) {
  const { admin, dialog, sees, signIn } = user;
  for (const { name, read } of cases) {
    await admin.addRole(name, read);
    await admin.addUser(name, [name]);
  }
  await arrive(user, '/app/x');
  await dialog.getByText('This server wants to know who you are.').waitFor();
  assert.equal(await dialog.locator('input').count(), 2);
  await signIn('app', 'p');
  await showsValue(user, '/app/x');
  for (const role of cases) {
    await become(user, role.name);
    await findsKeys(user, role);
  }
  await admin.remove('/new');
  await entry(user, '/new/n').waitFor({ state: 'detached' });
  await user.find('/new');
  await sees(user.api === 'v2' ? 'This directory has no visible keys.' : 'This directory is empty.');
}

/** @param {User} user */
async function leavesNoRefusal(user) {
  const { page, url, sees, unfold, refused } = user;
  await unfold();
  await sees('only root may see who changed a key');
  await view(user, 'Cluster');
  await sees('Only root may see the warnings.');
  assert.deepEqual(refused, []);
  for (const path of ['history', 'top?recent=1h']) assert.doesNotMatch(await asRoot(url, 'GET', path), /refused|wrong/);
  assert.deepEqual(await page.evaluate(() => [localStorage.length, sessionStorage.length, document.cookie]), [0, 0, '']);
}

/** @param {User} user */
async function losesADirectory(user) {
  const { api, admin, dialog, hasTop, refused } = user;
  await view(user, 'Keys');
  await admin.revoke('two', '/new/*');
  await admin.put('/new/secret');
  await hasTop(cases[0][api]);
  for (const key of ['/app/later', '/app/last']) {
    await admin.put(key);
    await entry(user, key).waitFor();
  }
  assert.equal(await dialog.count(), 0);
  assert.ok(refused.length <= 1, refused.join());
}

// rolesShown returns the cells of the view Access.
/** @param {User} user */
async function rolesShown({ page }) {
  await page.locator('.access table').waitFor();
  await page.getByText('Loading…').waitFor({ state: 'detached' });
  return page.locator('.access tbody tr').evaluateAll((rows) => rows.map((row) => [...row.children].map((c) => c.textContent)));
}

/** @param {User} user */
async function oddRoles(user) {
  const { page, api, admin, sees, listed, find } = user;
  await admin.addUser('idle', []);
  await become(user, 'idle');
  await sees('idle has no role that may read keys.');

  await admin.addRole('<img src=x>', api === 'v2' ? ['/cfg', '/<b>\n'] : ['/cfg/a../cfg/p', '/\xff']);
  await admin.addUser('odd', ['<img src=x>']);
  await become(user, 'odd');
  await find(api === 'v2' ? '/cfg' : '/cfg/one');
  if (api === 'v2') await listed('two value of /cfg/two').waitFor();
  else {
    await showsValue(user, '/cfg/one');
    await sees('You may read all keys from /cfg/a up to, but not including, /cfg/p.');
    await followsKey(user, '/cfg/one');
  }
  await view(user, 'Access');
  const [, [name, read]] = await rolesShown(user);
  assert.equal(name, '<img src=x>');
  assert.ok(read?.includes(api === 'v2' ? '/<b>\\n' : '/\\xff'), String(read));
  assert.equal(await page.locator('main img, main b').count(), 0);
}

/** @param {User} user */
async function seesRoles(user) {
  const { page, api, click, sees } = user;
  await become(user, 'two');
  await view(user, 'Access');
  const anybody = ['no sign-in', 'nothing', 'nothing', 'anybody without a password'];
  const words = api === 'v2' ? '/app/ and all keys below it' : 'all keys below /app, not /app itself';
  const two = ['two', '/app/* ' + words, 'nothing', 'two'];
  assert.deepEqual(await rolesShown(user), [anybody, two]);

  await click('two');
  await user.signIn('root', 'r');
  await sees('Take access away');
  const all = await rolesShown(user);
  assert.deepEqual(all.map((row) => `${row[0]}: ${row[3]}`), ['root: root', `<img src=x>: odd in ${api}`,
    ...['all', 'app', 'one', 'stem', 'two', 'web'].map((name) => `${name}: ${name} in ${api}`), 'no role: idle']);
  await scene(page, `${api}-access`);

  const roles = Object.fromEntries(Array.from({ length: 1000 }, (_, i) => [`z${1000 + i}`, { [api]: {} }]));
  await asRoot(user.url, 'PUT', 'access', JSON.stringify({ roles }));
  await sees('Roles 1 to 50 of 1009');
  await click('Next');
  await sees('z1091');
  await page.keyboard.press('Enter'); // the button has kept the focus
  await sees('Roles 101 to 150 of 1009');
}

// The top of the tree has no room for all directories, and the user gains one more.
/** @param {User} user */
async function manyDirectories(user) {
  const { page, admin, find, sees } = user;
  const dirs = Array.from({ length: 110 }, (_, i) => `/company/production/eu-west-1/services/payment-${100 + i}/config/`);
  await admin.addRole('many', dirs.map((dir) => dir + '*'));
  await admin.addUser('many', ['many']);
  let longestURL = 0;
  page.on('request', (r) => { longestURL = Math.max(longestURL, r.url().length); });
  await become(user, 'many');
  await sees('The tree cannot list them all.');
  await admin.grant('many', '/other/*');
  for (const key of [dirs.at(-1) + 'k', '/other/y']) {
    await admin.put(key);
    await until(entry(user, key), () => find(key)); // the page learns of a new right within seconds
    await showsValue(user, key);
    await followsKey(user, key);
  }
  assert.ok(longestURL < 8000, `nginx would refuse a URL of ${longestURL} bytes`);
}

/** @param {User} user */
async function wrongPassword({ page, api, dialog, click }) {
  await click('many');
  await dialog.getByLabel('Name').fill('all');
  await dialog.getByLabel('Password').fill('wrong');
  await page.keyboard.press('Enter');
  assert.equal(await dialog.getByRole('alert').textContent(), `Wrong name or password for ${api} keys.`);
}

// A guest who may read everything still may not read the share, or watch above it.
/** @param {User} user */
async function guest(user) {
  const { admin, dialog, click, sees, hasTop, refused } = user;
  refused.length = 0;
  await admin.addRole('guest', ['/*', '/other/*']);
  await admin.put('/shared/k');
  await arrive(user, '/shared/k');
  await user.signIn('all', 'p');
  await showsValue(user, '/shared/k');
  await arrive(user);
  await click('Cancel');
  await sees('Shared directories need a sign-in.');
  await entry(user, '/apple').click();
  await showsValue(user, '/apple');

  await admin.revoke('guest', '/*');
  await arrive(user);
  await hasTop(['/other']);
  await sees(/^live$/);
  assert.equal(await dialog.count(), 0);
  await arrive(user, '/app/x'); // a bookmark
  await user.signIn('app', 'p');
  await showsValue(user, '/app/x');
  await view(user, 'Access');
  assert.deepEqual((await rolesShown(user))[0],
    ['guest', '/other/* /other/ and all keys below it', 'nothing', 'anybody without a password']);
  assert.deepEqual(refused, []);

  // The server has the last word about a visitor who does not sign in.
  await arrive(user, '/app/x');
  await click('Cancel');
  await sees('Insufficient credentials');
  await click('Cancel');
  await entry(user, '/other/y').click();
  await showsValue(user, '/other/y');

  // A shared directory among the guest's does not keep the visitor from the others.
  await admin.grant('guest', '/shared/*');
  await arrive(user, '/other/y');
  await click('Cancel');
  await showsValue(user, '/other/y');
  await followsKey(user, '/other/y');
}

// Only v2 has passwords. They protect the share, so a visitor cannot list all keys of v3.
/** @param {User} user */
async function visitor(user) {
  const { url, click, find } = user;
  const { token } = await ask3(url, 'auth/authenticate', { name: 'root', password: 'r' });
  await ask3(url, 'auth/disable', {}, token);
  await arrive(user);
  await click('Cancel');
  await find('/app/');
  await entry(user, '/app/x').click();
  await showsValue(user, '/app/x');
  await followsKey(user, '/app/x');
}

// The tree gains an open key that only a pattern covers, although its name is not UTF-8.
/** @param {User} user */
async function nameThatIsNotText(user) {
  await user.admin.put('/svc/web%e9');
  await arrive(user, '/svc/web%e9');
  await user.signIn('web', 'p');
  await user.hasTop(['/svc/web', '/svc/web\\xe9']);
}

// A gateway may pass on only some routes.
/** @param {User} user */
async function gatewayWithoutRoles(user) {
  await user.page.route('**/v2/auth/self', (route) => route.fulfill({ status: 404, body: '404 page not found\n' }));
  await arrive(user);
  await user.dialog.getByLabel('Only these directories').fill('/app/*');
  await user.signIn('app', 'p');
  await user.hasTop(['/app']);
  await view(user, 'Access');
  await user.sees('they need /v2/auth/self');
}

journey({}, async (page, url, api) => {
  assert.ok(api === 'v2' || api === 'v3');
  /** @type {User} */
  const user = { ...userOf(page, url), api, admin: api === 'v2' ? adminOfV2(url) : await adminOfV3(url), refused: [] };
  page.on('response', (r) => [400, 401, 403].includes(r.status()) && user.refused.push(`${r.url()} ${r.request().postData()}`));
  const parts = [eachRole, leavesNoRefusal, losesADirectory, oddRoles, seesRoles, manyDirectories, wrongPassword];
  for (const part of api === 'v2' ? [...parts, nameThatIsNotText, guest, gatewayWithoutRoles] : [...parts, visitor]) await part(user);
});
