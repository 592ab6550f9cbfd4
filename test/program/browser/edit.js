// Somebody looks for a key, changes it, meets somebody else who changes it too, and loses nothing.
const assert = require('node:assert/strict');
const { downloaded, journey, put, get, watchers } = require('./page.js');

/** @param {number} moment of performance.now() */
const secondsSince = (moment) => Math.floor((performance.now() - moment) / 1000);

journey({}, async (page, url) => {
  const value = page.getByLabel('Value', { exact: true });
  const row = (name) => page.getByRole('treeitem', { name, exact: true });
  const status = (text) => page.getByRole('status').getByText(text).waitFor();
  const saved = async () => {
    await page.getByRole('button', { name: 'Save', exact: true }).click();
    await status('Saved.');
  };
  const undo = () => page.getByRole('button', { name: 'Discard' }).click();

  // The clock of this computer is an hour ahead, which ends no key early.
  await page.addInitScript(() => {
    const clock = Date.now;
    Date.now = () => clock() + 3600e3;
  });
  await page.reload();

  // Find it: by clicks, and by its path.
  await page.getByText('live', { exact: true }).waitFor();
  await page.getByRole('treeitem', { name: /^config/ }).click();
  await row('app.json').click();
  assert.equal(await value.inputValue(), '{"big":12345678901234567890,"port":80}');
  await page.getByLabel('Find a key').fill('/service/leader');
  const opened = performance.now();
  await page.keyboard.press('Enter');
  await value.and(page.locator(':not(:empty)')).or(value).waitFor();
  await page.waitForFunction(() => document.querySelector('textarea')?.value === 'node1');

  // Edit it: the TTL goes on.
  await value.fill('node2');
  await put(url, '/service/leader', { value: 'node1', ttl: 600 }); // as a service does that stays: no conflict
  const before = await get(url, '/service/leader');
  await page.getByText(`changed at index ${before.modifiedIndex},`).waitFor(); // which the watch has told
  await saved();
  const after = await get(url, '/service/leader');
  assert.equal(after.value, 'node2');
  // The page knows the server's clock to a second, plus the time that an answer took.
  const slack = 1 + secondsSince(opened);
  assert.ok(Math.abs(after.ttl - before.ttl) <= slack, `ttl ${before.ttl}, then ${after.ttl}, within ${slack} s`);

  // Formatting keeps every digit, and lines that end with \r\n go on to.
  await page.goto(`${url}/ui/#/config/app.json`);
  await page.getByRole('button', { name: 'Format' }).click();
  await saved();
  assert.equal((await get(url, '/config/app.json')).value, '{\n  "big": 12345678901234567890,\n  "port": 80\n}');
  await page.goto(`${url}/ui/#/odd/dos`);
  await page.waitForFunction(() => document.querySelector('textarea')?.value.startsWith('a\n'));
  await value.press('Control+End');
  await value.pressSequentially('c');
  await value.press('Control+s');
  await status('Saved.');
  assert.equal((await get(url, '/odd/dos')).value, 'a\r\nb\r\nc');

  // Who saves and goes on at once leaves no mark behind.
  const { promise: held, resolve: answer } = Promise.withResolvers();
  await page.route('**/v2/keys/odd/dos*', async (route) => {
    if (route.request().method() === 'PUT') await held;
    await route.continue();
  });
  await value.fill('d');
  await page.getByRole('button', { name: 'Save', exact: true }).click();
  await row('app.json').click();
  await row('dos not saved').waitFor();
  answer();
  await row('dos').waitFor();

  // What is wrong with YAML and TOML shows while it is written, and does not keep anybody from saving.
  await put(url, '/config/app.yaml', { value: 'a: [1' });
  await page.goto(`${url}/ui/#/config/app.yaml`);
  await page.getByText(/not valid YAML: /).waitFor();
  await value.fill('a: [\n  1,\n] # fine'); // js-yaml 5 would refuse the bracket's indentation
  await page.locator('pre .comment', { hasText: '# fine' }).waitFor();
  await page.getByText('YAML', { exact: true }).waitFor();
  await saved();
  await value.fill('[server]\nport = 80');
  await page.getByText(/not valid YAML/).waitFor();
  await undo();
  await put(url, '/config/app.toml', { value: '[server]\nport = ' });
  await page.goto(`${url}/ui/#/config/app.toml`);
  await page.getByText(/not valid TOML: /).waitFor();
  await value.fill('[server]\nport = 80');
  await page.getByText('TOML', { exact: true }).waitFor();
  await undo();

  // A conflict: what somebody else writes while this is edited shows beside mine, also after a look at another key.
  await page.goto(`${url}/ui/#/config/limits`);
  await page.waitForFunction(() => document.querySelector('textarea')?.value.startsWith('requests'));
  await value.fill('requests = 100\nclients = 50');
  await row('app.json').click();
  await value.and(page.locator('.coloured *')).waitFor(); // which is another one
  await put(url, '/config/limits', { value: 'requests = 200\nclients = 20' });
  await row('limits not saved').click();
  await page.waitForFunction(() => document.querySelector('textarea')?.value === 'requests = 100\nclients = 50');
  const conflict = page.getByRole('alert').filter({ hasText: 'Somebody else has changed this key' });
  await conflict.getByText('− requests = 200').waitFor();
  await conflict.getByText('+ clients = 50').waitFor();
  assert.equal((await get(url, '/config/limits')).value, 'requests = 200\nclients = 20');
  await conflict.getByRole('button', { name: 'Take both' }).click();
  await status('This text has both changes.');
  await saved();
  assert.equal((await get(url, '/config/limits')).value, 'requests = 200\nclients = 50');

  // Both have changed the same line: one of them has to give way.
  await value.fill('requests = 200\nclients = 60');
  await put(url, '/config/limits', { value: 'requests = 200\nclients = 70' });
  await conflict.getByText('− clients = 70').waitFor();
  assert.equal(await conflict.getByRole('button', { name: 'Take both' }).count(), 0);
  await conflict.getByRole('button', { name: 'Take theirs' }).click();
  assert.equal(await value.inputValue(), 'requests = 200\nclients = 70');

  // Text outlives its key.
  await value.fill('requests = 300');
  await row('app.json').click();
  await value.and(page.locator('.coloured *')).waitFor();
  await fetch(url + '/v2/keys/config/limits', { method: 'DELETE' });
  await row(/^limits/).waitFor({ state: 'detached' });
  await page.goto(`${url}/ui/#/config/limits`);
  await status('This key was removed.');
  await saved();
  assert.equal((await get(url, '/config/limits')).value, 'requests = 300');

  // A value that is no text cannot be edited, and markup is text.
  await page.goto(`${url}/ui/#/odd/key.der`);
  await page.getByText('00 01 ff fe').waitFor();
  assert.equal(await value.count(), 0);
  await row('<img src=x onerror=alert(1)>').click();
  await page.waitForFunction(() => document.querySelector('textarea')?.value === '<script>alert(2)</script>');
  assert.equal(await page.locator('img[src=x], main script').count(), 0);

  // A service registers and leaves: its directory tells.
  await page.goto(`${url}/ui/#/service`);
  await page.getByRole('row', { name: /leader changed/ }).waitFor();
  const asked = performance.now();
  await put(url, '/service/web1', { value: '10.0.0.1:80', ttl: '59' });
  const registered = await page.getByRole('row', { name: /web1 set for \d+ s 10.0.0.1:80 \d+:\d+/ }).innerText();
  const shown = Number(registered.match(/for (\d+) s/)?.[1]);
  assert.ok(shown <= 59 && shown >= 59 - secondsSince(asked), registered);
  await put(url, '/service/web1', { refresh: 'true', prevExist: 'true', ttl: '1' });
  await page.getByRole('row', { name: /web1 expired/ }).waitFor();

  // A tab in the background costs the server nothing. It catches up, even where the server has forgotten what happened.
  await page.goto(`${url}/ui/#/config/limits`);
  await page.waitForFunction(() => document.querySelector('textarea')?.value.startsWith('requests'));
  const show = (hidden) => page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, hidden);
  await watchers(url, 1);
  await show(true);
  await watchers(url, 0);
  await put(url, '/config/limits', { value: 'requests = 1' });
  for (let i = 0; i < 25; i++) {
    await Promise.all(Array.from({ length: 50 }, (_, n) => put(url, '/busy', { value: n })));
  }
  await show(false);
  await row('busy').waitFor();
  await page.waitForFunction(() => document.querySelector('textarea')?.value === 'requests = 1');

  // A long value does not come before somebody wants it.
  await put(url, '/odd/long', { value: 'x'.repeat(2 << 20) });
  await page.goto(`${url}/ui/#/odd/long`);
  await page.getByText('more than 1 MB').waitFor();
  assert.equal((await downloaded(page, 'Download')).length, 2 << 20);

  // An export, which another directory takes.
  page.on('dialog', (dialog) => dialog.accept());
  await page.goto(`${url}/ui/#/config`);
  const exported = await downloaded(page, 'Export');
  await put(url, '/taken/limits', { value: 'old' });
  await page.goto(`${url}/ui/#/taken`);
  await page.getByRole('button', { name: 'Import' }).click();
  await page.getByLabel('File', { exact: true }).setInputFiles({ name: 'config.json', mimeType: 'application/json', buffer: exported });
  await page.getByRole('button', { name: 'Show what would change' }).click();
  await page.getByText('~ /taken/limits').waitFor();
  assert.equal((await get(url, '/taken/limits')).value, 'old');
  await page.getByRole('button', { name: 'Write 4 keys' }).click();
  await status('4 keys were written');
  assert.equal((await get(url, '/taken/app.yaml')).value, (await get(url, '/config/app.yaml')).value);

  // A copy of a directory: a preview, and then what it said.
  await page.goto(`${url}/ui/#/odd`);
  await page.getByRole('button', { name: 'Copy' }).click();
  await page.getByLabel('To', { exact: true }).fill('/staging');
  await page.getByRole('button', { name: 'Show what would change' }).click();
  await page.getByText('+ /staging/key.der').waitFor();
  assert.equal(await get(url, '/staging'), undefined);
  await page.getByRole('button', { name: /Write \d+ keys/ }).click();
  await status(/keys were written/);
  assert.equal((await get(url, '/staging/key.der', '?encoding=base64')).value64, 'AAH//g==');

  // A new key, and its end.
  await page.getByRole('button', { name: 'New key', exact: true }).click();
  await page.getByLabel('Name').fill('/config/new');
  await page.getByRole('dialog').getByLabel('Value').fill('fresh');
  await page.getByRole('button', { name: 'Create' }).click();
  await page.waitForFunction(() => document.querySelector('main textarea')?.value === 'fresh'); // not the dialog's
  await row('new').waitFor();
  await page.getByRole('button', { name: 'Remove' }).click();
  await page.getByRole('dialog').getByRole('button', { name: 'Remove' }).click();
  await row('new').waitFor({ state: 'detached' });
  assert.equal(await get(url, '/config/new'), undefined);
});
