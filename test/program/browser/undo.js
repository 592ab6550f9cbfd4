// Somebody finds out who has removed v2 keys, and brings them back while other clients write.
const assert = require('node:assert/strict');
const { get, hold, journey, put } = require('./page.js');
const { fits, remove, userOf } = require('./past.js');

/** @typedef {ReturnType<typeof userOf>} User */

// treeOf lists what is in a directory, without indexes.
/** @param {string} url @param {string} dir */
async function treeOf(url, dir) {
  /** @type {(node: any) => string[][]} */
  const flat = (node) => [[node.key64 ?? node.key, node.value64 ?? node.value], ...(node.nodes ?? []).flatMap(flat)];
  return flat(await get(url, dir, '?recursive=true&sorted=true&hidden=true&encoding=base64'));
}

/** @param {User} user */
async function loadsOnDemand({ page, url, sees }) {
  await page.goto(url + '/ui/#/');
  await sees('What happens here');
  const asked = await page.evaluate(() => performance.getEntries().map((entry) => entry.name));
  assert.deepEqual(asked.filter((name) => /audit|undo|usage|history|past\/|\/top/.test(name)), []);
}

/** @param {User} user */
async function removedDirectory({ page, url, dialog, rows, click, sees, open, undo, previews, confirm }) {
  await put(url, '/app/db/host', { value: 'db1' });
  await put(url, '/app/db/port', { value: '5432' });
  await put(url, '/app/_secret', { value: 'a+b=c&d%' });
  await put(url, '/app/empty', { dir: 'true' });
  await put(url, '/other', { value: '1' });
  const whole = await treeOf(url, '/app');
  await put(url, '/app/lock', { value: 'me', ttl: '3600' });
  await put(url, '/app/session', { dir: 'true', ttl: '3600' });
  await put(url, '/app/session/a', { value: '1' });
  await remove(url, '/app');
  await put(url, '/other', { value: '2' });

  // A key that is gone names the removal of its directory. The keyboard is enough from there.
  await open('/app/db/host');
  await sees('There is no such key');
  await rows.first().filter({ hasText: /not signed in 127.0.0.1 v2 API on defaultdirectory removed \/appdb1/ }).waitFor();
  assert.equal(await rows.count(), 2);
  await rows.first().getByRole('button', { name: /^Undo/ }).press('Enter');
  await previews('1 to bring back', ['+ /app/db/host  “db1”']);
  await page.keyboard.press('Enter'); // which confirms nothing yet
  await page.keyboard.press('Tab');
  await page.keyboard.press('ArrowDown');
  await previews('4 to bring back (+). 2 keys with a TTL or a lease are left alone.', [
    '+ /app/_secret  “a+b=c&d%”', '+ /app/db/host  “db1”', '+ /app/db/port  “5432”', '+ /app/empty/']);
  assert.equal(await get(url, '/app'), undefined);
  await confirm('4 changes were made.');
  assert.deepEqual(await treeOf(url, '/app'), whole);
  assert.equal((await get(url, '/other')).value, '2');
  await page.getByLabel('Value', { exact: true }).waitFor();
  await page.locator('button:focus', { hasText: 'Undo' }).waitFor();

  await click('Take the undo back');
  await previews('6 to remove', ['- /app/_secret  “a+b=c&d%”', '- /app/db/host  “db1”', '- /app/db/port  “5432”',
    '- /app/empty/', '- /app/db/', '- /app/']);
  await confirm('6 changes were made.');
  assert.equal(await get(url, '/app'), undefined);

  await page.setViewportSize({ width: 360, height: 700 });
  await fits(page.getByRole('region', { name: 'Key' }));
  await undo('created');
  await dialog.getByText('Nothing would change.').waitFor();
  await fits(dialog);
  await page.keyboard.press('Escape');
  await page.setViewportSize({ width: 1100, height: 700 });
}

/** @param {User} user */
async function changesAfterThePreview({ url, dialog, rows, click, sees, open, undo, previews, confirm }) {
  for (const name of ['changed', 'gone', 'quiet', 'file', 'dir/a']) await put(url, '/c/' + name, { value: 'old' });
  await put(url, '/c/changed', { value: 'first' });
  await put(url, '/c/quiet', { value: 'new' });
  for (const name of ['gone', 'file', 'dir']) await remove(url, '/c/' + name);
  for (const name of ['added', 'file/a', 'dir']) await put(url, '/c/' + name, { value: 'new' });
  for (const name of ['fills', 'turns']) await put(url, '/c/' + name, { dir: 'true' });
  await put(url, '/c/held/lock', { value: 'me', ttl: '3600' });
  await open('/c');
  await undo('/c/changed');
  await previews('1 to change back', ['~ /c/changed  “first” → “old”']);
  await dialog.getByLabel('/c', { exact: true }).check();
  await previews('6 to remove (-), 2 to change back (~), 3 to bring back (+). 1 key with', [
    '- /c/added  “new”', '- /c/dir  “new”', '- /c/file/a  “new”', '- /c/turns/', '- /c/fills/', '- /c/file/',
    '~ /c/changed  “first” → “old”', '+ /c/dir/a  “old”', '+ /c/file  “old”', '+ /c/gone  “old”',
    '~ /c/quiet  “new” → “old”']);
  await remove(url, '/c/turns');
  for (const name of ['added', 'changed', 'gone', 'fills/a', 'turns']) await put(url, '/c/' + name, { value: 'late' });
  await confirm('6 of 11 changes were made. Changed since the preview, and so left alone: '
    + '/c/gone, /c/added, /c/turns, /c/fills, /c/changed.');
  assert.deepEqual((await treeOf(url, '/c')).filter(([, value]) => value).map((pair) => pair.join('=')), [
    '/c/added=late', '/c/changed=late', '/c/dir/a=old', '/c/file=old', '/c/fills/a=late', '/c/gone=late',
    '/c/held/lock=me', '/c/quiet=old', '/c/turns=late']);

  await rows.filter({ hasText: 'created /c/dir/a' }).waitFor(); // the list after the undo
  await put(url, '/c/newest', { value: '1' });
  await click('Show newer changes');
  await sees(/^\/c\/newest$/);
}

// A key takes the place of an empty directory after the page has looked at it, and before it removes it.
/** @param {User} user */
async function keyInPlaceOfADirectory({ page, url, dialog, click, sees, open, undo, previews }) {
  await put(url, '/p/swap', { dir: 'true' });
  await open('/p');
  await undo('/p/swap');
  await previews('1 to remove', ['- /p/swap/']);
  await hold(page, '**/v2/keys/p/swap/?dir=true', () => click(/^Make 1 change/), async () => {
    await remove(url, '/p/swap');
    await put(url, '/p/swap', { value: 'a+b&c', ttl: '3600' });
  });
  await dialog.waitFor({ state: 'detached' });
  await sees('Changed since the preview, and so left alone: /p/swap.');
  const { value, ttl } = await get(url, '/p/swap');
  assert.deepEqual({ value, expires: ttl > 0 }, { value: 'a+b&c', expires: true });
}

/** @param {User} user */
async function longHistory({ url, rows, click, sees, open }) {
  for (let i = 100; i < 220; i++) await put(url, '/long/' + i, { value: '1' });
  await remove(url, '/long');
  await open('/long');
  await sees('Older changes are not shown.');
  await click('Show more');
  await rows.nth(120).waitFor();
}

// Without transactions, the page writes four keys at a time. A slow browser draws the page after each
// four, and one wait covers a whole undo. So this directory is small, and has a short history.
/** @param {User} user */
async function stops({ page, url, dialog, click, sees, open, undo, confirm }) {
  for (let i = 100; i < 121; i++) await put(url, '/many/' + i, { value: '1' });
  const whole = await treeOf(url, '/many');
  await remove(url, '/many');
  await open('/many');
  await undo('directory removed');
  await hold(page, '**/many/104?*', () => click('Make 21 changes'), async () => {
    await dialog.getByText('4 of 21').waitFor();
    await click('Stop');
    // It loses its role at once, but tells the page only with the next frame.
    await page.locator('dialog').waitFor({ state: 'detached' });
  });
  await sees('Stopped. 8 of 21 changes were made.');
  assert.equal((await get(url, '/many')).nodes.length, 8);

  // A failure stops it too, and another undo does the rest.
  await page.route('**/many/114?*', (route) => route.fulfill({ status: 503, json: { errorCode: 300, cause: 'no leader' } }), { times: 1 });
  await undo('directory removed');
  await confirm('Stopped: no leader. 7 of 13 changes were made.');
  await undo('directory removed');
  await confirm('6 changes were made.');
  assert.deepEqual(await treeOf(url, '/many'), whole);
}

/** @param {User} user */
async function oddNames({ page, url, rows, open, undo, previews, confirm }) {
  const names = ['<img src=x onerror=alert(1)>', 'a\n- b\x1b[2J', 'c\u202egpj.exe', 'd?#%20 é'].map(encodeURIComponent);
  for (const name of [...names, 'e%FF']) {
    await fetch(`${url}/v2/keys/odd/${name}?value=%00%FF`, { method: 'PUT' });
  }
  const whole = await treeOf(url, '/odd');
  await remove(url, '/odd', { 'X-Forwarded-For': '<b>proxy</b>' });
  await open('/odd');
  await rows.first().getByText('claims to act for <b>proxy</b>').waitFor();
  const shown = ['<img src=x onerror=alert(1)>', 'a\\n- b\\x1b[2J', 'c\\u{202e}gpj.exe', 'd?#%20 é', 'e\\xff']
    .map((name) => '/odd/' + name);
  assert.deepEqual((await rows.locator('[data-label=key]').allTextContents()).reverse(), [...shown, '/odd']);
  await undo('directory removed');
  await previews('5 to bring back', shown.map((key) => `+ ${key}  (2 bytes)`));
  assert.equal(await page.locator('main img, main b').count(), 0);
  await confirm('5 changes were made.');
  assert.deepEqual(await treeOf(url, '/odd'), whole);
}

/** @param {User} user */
async function byTime({ page, url, dialog, click, sees, open, previews }) {
  await put(url, '/timed', { value: 'old' });
  const { modifiedIndex: index } = await put(url, '/timed', { value: 'new' });
  await open('/timed');
  await click('Go back to a time');
  /** @param {string} time */
  async function enter(time) {
    await dialog.getByLabel('Time').fill(time);
    await page.keyboard.press('Enter');
  }
  await enter('2999-01-01T09:00');
  await sees('that time is in the future');
  // Which index a time has depends on the clock, so this answer is not the server's.
  await page.route((asked) => asked.search === '?time=2020-01-01T00:00:00.000Z',
    (route) => route.fulfill({ json: { index: index - 1 } }), { times: 1 });
  await enter('2020-01-01T09:00');
  await previews('1 to change back', ['~ /timed  “new” → “old”']);
}

// withoutRoutes is a server behind a proxy that does not know the routes.
/** @param {User} user */
async function withoutRoutes({ page, url, sees, open, undo }) {
  await page.route(/\/v2\/past/, (route) => route.fulfill({ status: 404, body: '404 page not found\n' }));
  await open('/timed');
  await undo('set');
  await sees('This member cannot show the past.');
  assert.equal(await page.getByRole('button', { name: /^Make/ }).count(), 0);
  await page.route(/\/v2\/(history|top)/, (route) => route.fulfill({ status: 404, body: '404 page not found\n' }));
  await open('/timed');
  await sees('This member cannot show who changed a key.');
  await page.goto(url + '/ui/#cluster');
  await page.getByText('Busiest clients').click();
  await sees('This member cannot show the busiest clients.');
}

journey({ timezoneId: 'Asia/Tokyo' }, async (page, url) => {
  for (const part of [loadsOnDemand, removedDirectory, changesAfterThePreview, keyInPlaceOfADirectory, longHistory,
    stops, oddNames, byTime, withoutRoutes]) {
    await part(userOf(page, url));
  }
});
