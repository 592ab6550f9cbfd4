// Access stays open while the rules change. At first, neither API has passwords.
const assert = require('node:assert/strict');
const { adminOfV2, asRoot } = require('./admin.js');
const { ask3, journey, openManual, scene } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url) => {
  const { go, click, sees, signIn } = userOf(page, url);
  const admin = adminOfV2(url);
  /** @param {string} table @param {string | RegExp} name */
  const row = (table, name) => page.getByRole('table', { name: table }).getByRole('row', { name, exact: true });
  await go('access');
  await sees('v2 has no passwords, so anybody may read and write its keys.');

  // Only names and the keys of a range can be in base64.
  await ask3(url, 'auth/role/add', { name: 'odd' });
  await ask3(url, 'auth/role/grant', { name: 'odd', perm: { key: btoa('base64:no!') } });
  await row('Roles', /^odd base64:no! in v3: only the key/).waitFor();

  await asRoot(url, 'PUT', 'auth/users/root', JSON.stringify({ user: 'root', password: 'r' }));
  await admin.addRole('team', ['/prod/db', '/logs/*']);
  await admin.addUser('_ann', ['team']);
  await row('Roles', /^team .*\/prod\/db in v2: .* _ann in v2$/).waitFor();
  await asRoot(url, 'PUT', 'auth/enable');
  await sees('Your access to v2 keys');
  await asRoot(url, 'DELETE', 'auth/roles/guest');
  await row('Roles', 'no sign-in nothing nothing anybody without a password').waitFor();

  // The page's patterns would not tell that a listing of /prod/db shows this key.
  const key = '/prod/db/a&b <i>';
  if (!await page.getByRole('dialog').count()) await click('Sign in');
  await signIn('root', 'r');
  await page.getByLabel('Who can read or write the key').fill(` ${key} `);
  await page.keyboard.press('Enter');
  await row(key, /^_ann v2 read role team: listing \/prod\/db/).waitFor();
  await row(key, /^anybody without a password v3 read and write/).waitFor();
  await page.getByLabel('Who can read or write the key').fill('/another');
  await page.getByRole('heading', { name: 'Access to ' + key }).waitFor();
  await scene(page, 'who-can');
  await admin.revoke('team', '/prod/db');
  await row(key, /^_ann/).waitFor({ state: 'detached' });
  await row(key, 'root v2 read and write role root').waitFor();

  await admin.removeRole('team');
  await sees('_ann has the missing role team in v2');

  await asRoot(url, 'PUT', 'access', JSON.stringify({ roles: { paths: { read: ['/a', '/b/', '/c*'] } } }));
  await row('Roles', /^paths \/a \/a and all keys below it \/b\/\* all keys that begin with \/b\/ \/c\* all keys that begin with \/c /).waitFor();

  assert.equal(await page.locator('.access pre').count(), 0, 'only the guide has commands, which a test runs');
  assert.doesNotMatch(await page.locator('.access').innerText(), /--init/);
  for (const name of ['Give access', 'Take access away', 'Change a password']) {
    await (await openManual(page.getByRole('link', { name }))).locator(':target').waitFor();
  }
});
