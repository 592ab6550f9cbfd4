// The same with keys of the v3 API: somebody finds one, changes it, meets somebody else, and follows a service.
const assert = require('node:assert/strict');
const { ask3, get3, journey, put3 } = require('./page.js');

journey({}, async (page, url) => {
  const value = page.getByLabel('Value', { exact: true });
  const row = (name) => page.getByRole('treeitem', { name, exact: true });
  const status = (text) => page.getByRole('status').getByText(text).waitFor();
  const shows = (text) => page.waitForFunction((wanted) => document.querySelector('textarea')?.value === wanted, text);
  const save = () => page.getByRole('button', { name: 'Save', exact: true }).click();
  const asked = () => page.evaluate(() => performance.getEntriesByType('resource').filter((e) => e.name.includes('/v3/')).length);

  // Nobody pays for v3 before somebody wants to see it.
  await page.getByText('live', { exact: true }).waitFor();
  assert.equal(await asked(), 0);
  await page.getByRole('link', { name: 'v3 keys' }).click();

  // Find a key: by clicks, and by its path. All keys begin with a slash, so that directory is open.
  await page.getByRole('treeitem', { name: /^config\/ 2$/ }).click();
  await row('app.json').click();
  await shows('{"port":80}');
  assert.ok(page.url().endsWith('/ui/#v3=/config/app.json'));
  await page.getByLabel('Find a key').fill('/service'); // which is a directory
  await page.keyboard.press('Enter');
  await page.getByRole('row', { name: /^web1 10.0.0.1:80 \d+ min/ }).waitFor();

  // Edit it: the lease goes on.
  await page.goto(`${url}/ui/#v3=/service/web1`);
  await page.getByText(/expires in (10|9) min/).waitFor();
  await shows('10.0.0.1:80');
  const before = await get3(url, '/service/web1');
  await value.fill('10.0.0.1:81');
  await save();
  await status('Saved.');
  const after = await get3(url, '/service/web1');
  assert.equal(after.text, '10.0.0.1:81');
  assert.equal(after.lease, before.lease);

  // Somebody else was faster.
  await page.goto(`${url}/ui/#v3=/config/limits`);
  await shows('requests = 100\nclients = 20');
  await value.fill('requests = 100\nclients = 50');
  await put3(url, '/config/limits', 'requests = 200\nclients = 20');
  const conflict = page.getByRole('alert').filter({ hasText: 'Somebody else has changed this key' });
  await conflict.getByText('− requests = 200').waitFor();
  await conflict.getByText('+ clients = 50').waitFor();
  await conflict.getByRole('button', { name: 'Save mine' }).click();
  await status('Saved.');
  assert.equal((await get3(url, '/config/limits')).text, 'requests = 100\nclients = 50');
  await page.getByText('History').click();
  await page.getByRole('row').filter({ hasText: 'set requests = 100200' }).locator('ins', { hasText: '200' }).waitFor();
  assert.equal(await page.getByRole('row').count(), 4); // with that of the names
  await page.getByText('History').click();

  // Names and values are bytes. What is no text is shown as such, and markup is text.
  await page.goto(`${url}/ui/#v3=/odd/*`);
  await row('\\x00\\xff').click();
  await page.getByText('00 01 ff fe').waitFor();
  assert.equal(await value.count(), 0);
  await row('<img src=x onerror=alert(1)>').click();
  await shows('<script>alert(2)</script>');
  assert.equal(await page.locator('img[src=x], main script').count(), 0);
  await row('both').click(); // which is a key, and the beginning of another
  await shows('key');
  await page.getByRole('treeitem', { name: /^both\/ 1$/ }).click();
  await row('inside').click();
  await shows('below');

  // A service registers and leaves.
  await page.goto(`${url}/ui/#v3=/service/*`);
  await page.getByRole('row', { name: /^web1 / }).waitFor();
  const { ID } = await ask3(url, 'lease/grant', { TTL: 600 });
  await put3(url, '/service/web2', '10.0.0.2:80', ID);
  await page.getByRole('row', { name: /web2 created with a lease 10.0.0.2:80 \d+:\d+/ }).waitFor();
  await page.getByRole('treeitem', { name: /^service\/ 2$/ }).waitFor();
  await ask3(url, 'lease/revoke', { ID });
  await page.getByRole('row', { name: /web2 removed/ }).waitFor();
  await page.getByRole('treeitem', { name: /^service\/ 1$/ }).waitFor();

  // A tab in the background watches nothing, and catches up even if what happened was compacted.
  await page.goto(`${url}/ui/#v3=/config/limits`);
  await shows('requests = 100\nclients = 50');
  const show = (hidden) => page.evaluate((now) => {
    Object.defineProperty(document, 'hidden', { value: now, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, hidden);
  await show(true);
  await put3(url, '/config/limits', 'requests = 1');
  await put3(url, '/config/new', '');
  const { header } = await put3(url, '/config/new', '1');
  await ask3(url, 'kv/compaction', { revision: header.revision });
  await show(false);
  await row('new').waitFor();
  await shows('requests = 1');

  // A new key.
  await page.getByRole('button', { name: 'New key', exact: true }).click();
  const dialog = page.getByRole('dialog');
  assert.equal(await dialog.getByLabel('Name').inputValue(), '/config/');
  await dialog.getByLabel('Name').fill('/config/new');
  await dialog.getByLabel('Expires after').fill('900');
  await dialog.getByRole('button', { name: 'Create' }).click();
  await dialog.getByText('Not created: that name exists already.').waitFor();
  assert.equal((await ask3(url, 'lease/leases', {})).leases.length, 1); // that of web1
  await dialog.getByLabel('Name').fill('/config/newer');
  await dialog.getByLabel('Value').fill('fresh');
  await dialog.getByRole('button', { name: 'Create' }).click();
  await shows('fresh');
  await page.getByText(/expires in (15|14) min/).waitFor();
  await row('newer').waitFor();
  await page.getByRole('button', { name: 'Remove' }).click();
  await dialog.getByRole('button', { name: 'Remove' }).click();
  await status('Removed /config/newer');
  await row('newer').waitFor({ state: 'detached' });

  // Everything in a directory, once its number is entered. A key that came meanwhile stops it.
  await page.goto(`${url}/ui/#v3=/config/*`);
  await page.getByRole('button', { name: 'Remove' }).click();
  await dialog.getByText('This removes 3 keys.').waitFor();
  await dialog.getByLabel('Number of keys').fill('2');
  await dialog.getByRole('button', { name: 'Remove' }).click();
  await dialog.getByText('Enter 3 to remove them.').waitFor();
  await put3(url, '/config/late', '');
  await dialog.getByLabel('Number of keys').fill('3');
  await dialog.getByRole('button', { name: 'Remove' }).click();
  await dialog.getByText('This removes 4 keys.').waitFor();
  assert.ok(await get3(url, '/config/late'));
  await dialog.getByLabel('Number of keys').fill('4');
  await dialog.getByRole('button', { name: 'Remove' }).click();
  await page.getByRole('treeitem', { name: /^config/ }).waitFor({ state: 'detached' });
  assert.equal(await get3(url, '/config/late'), undefined);
  assert.ok(await get3(url, '/service/web1'));

  // No room: the page says so, and where to read what to do.
  const full = () => put3(url, 'big', 'x'.repeat(64 << 10)).then(() => false, () => true);
  while (!await full());
  await page.getByRole('status').getByRole('link').click();
  const problem = page.getByRole('alert').getByRole('listitem').filter({ hasText: 'no room for v3 keys' });
  assert.match(await problem.getByRole('link', { name: 'What to do' }).getAttribute('href'), /v3\.md#space/);

  // And back.
  await page.getByRole('link', { name: 'Keys', exact: true }).click();
  await page.getByRole('link', { name: 'v2 keys' }).click();
  await row('v2').waitFor();
});
