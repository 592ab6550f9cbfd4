// The pictures of the manual and the README.
const assert = require('node:assert/strict');
const { asRoot } = require('./admin.js');
const { journey, put, put3, scene } = require('./page.js');
const { userOf } = require('./past.js');
const { patroni, plant } = require('./sample.js');

/** @param {string} url */
async function addUsers(url) {
  for (const user of ['root', 'alice', 'deploy']) {
    const body = JSON.stringify({ user, password: user === 'root' ? 'r' : 'secret', roles: ['root'] });
    assert.ok((await fetch(`${url}/v2/auth/users/${user}`, { method: 'PUT', body })).ok);
  }
  assert.ok((await fetch(url + '/v2/auth/enable', { method: 'PUT' })).ok);
}

/** @param {string} url */
async function addRoles(url) {
  await asRoot(url, 'DELETE', 'auth/roles/guest');
  for (const { role, user, ...kv } of [
    { role: 'guest', read: ['/service/shop/leader'] },
    { role: 'myapp', user: 'web', read: ['/myapp/*', '/sessions*'], write: ['/sessions*'] },
    { role: 'patroni', user: 'postgres', read: ['/service/*'], write: ['/service/*'] },
  ]) {
    await asRoot(url, 'PUT', 'auth/roles/' + role, JSON.stringify({ role, permissions: { kv } }));
    if (user) await asRoot(url, 'PUT', 'auth/users/' + user, JSON.stringify({ user, password: 'p', roles: [role] }));
  }
}

journey({ locale: 'en-GB' }, async (page, url, sessions) => {
  const { dialog, rows, value, click, sees, go, find, signIn, unfold, undo } = userOf(page, url);
  await sees('Nothing is stored yet');
  await scene(page, 'empty');
  await plant(url, Number(sessions));
  await page.reload();
  await sees('5 entries');
  await scene(page, 'start');
  await go('v3=/traefik/http/*');
  await sees('websecure');
  await put3(url, '/traefik/http/routers/web/tls', 'true');
  await page.getByRole('row', { name: 'routers/web/tls true' }).waitFor();
  await scene(page, 'ui-v3');
  await go('/myapp');
  await sees('database/pool');
  await scene(page, 'settings');
  await find('/traefik/http/routers/web');
  await sees('The v3 API has');
  await scene(page, 'elsewhere');
  await find('10.0.');
  await sees('5 found');
  await scene(page, 'values');
  await page.getByLabel('Find a key').clear();
  await go('/service/shop');
  await sees('members/pg3');
  await put(url, '/service/shop/status', { value: '{"optime":83891200}' });
  await put(url, '/service/shop/leader', { value: 'pg1', ttl: '30' });
  await page.getByRole('row', { name: /^leader pg1 \d+ s/ }).waitFor();
  await scene(page, 'ui');

  await go('/service/shop/members/pg1');
  await click('Rename');
  await sees('New name');
  await scene(page, 'rename');
  await click('Cancel');

  await go('/myapp/limits');
  await value.fill('requests = 100\nclients = 50');
  await put(url, '/myapp/limits', { value: 'requests = 200\nclients = 20' });
  await sees('Take both');
  await scene(page, 'ui-conflict');
  await click('Take theirs');

  await addUsers(url);
  await fetch(url + '/v2/keys/service/shop/config', {
    method: 'PUT', body: new URLSearchParams({ value: patroni(200, 60) }), headers: { Authorization: 'Basic ' + btoa('deploy:secret') },
  });
  await click('Sign in');
  await signIn('alice', 'secret');
  await go('/service/shop/config');
  await click('Format');
  await scene(page, 'indented');
  await click('As stored');
  await value.fill(patroni(20, 60));
  await click('Save');
  await sees('Saved.');
  await unfold();
  await rows.nth(2).locator('ins').waitFor();
  await scene(page, 'ui-history');
  await undo('alice');
  await sees('1 to change back');
  await scene(page, 'ui-undo');
  await click('Cancel');

  await go('/myapp/upstream');
  await sees('Export');
  await click('Remove');
  await sees('This removes');
  await dialog.getByLabel('Number of keys').fill('2');
  await scene(page, 'question');
  await page.keyboard.press('Enter');
  await sees('database/pool');
  await scene(page, 'removed');
  await go('/sessions');
  await sees('Page 1');
  await scene(page, 'sessions');

  await page.locator('.note').getByRole('button', { name: 'Close' }).click();
  await addRoles(url);
  await page.setViewportSize({ width: 1100, height: 760 });
  await go('access');
  await page.getByLabel('Who can read or write the key').fill('/service/shop/config');
  await page.keyboard.press('Enter');
  await page.getByRole('cell', { name: 'role patroni' }).click();
  await scene(page, 'ui-access');
});
