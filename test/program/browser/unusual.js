// Unusual names, and large things.
const assert = require('node:assert/strict');
const { runCases } = require('./cases.js');
const { ask3, scene } = require('./page.js');
const { remove } = require('./past.js');

/** @typedef {import('./cases.js').Actor} Actor */

/** @param {Actor} actor */
async function namesLookDifferent({ page, other, show, inTree }) {
  const names = { 'line\nbreak': 'line\\nbreak', 'line break': 'line break', 'trail ': 'trail\\x20', trail: 'trail' };
  for (const name of Object.keys(names)) await other.write('/odd/' + name, '1');
  for (const [name, shown] of Object.entries(names)) {
    await show('/odd/' + name);
    await page.getByRole('heading', { level: 1 }).getByRole('link', { name: shown, exact: true }).waitFor();
    await inTree(shown).waitFor();
  }
}

// Japanese has a wide space, which the page shows as an escape.
/** @param {Actor} actor */
async function searchTakesNoEscapes({ page, url, other, v3, show, sees, find }) {
  const key = '/people/山田\u3000太郎';
  await (v3 ? ask3(url, 'kv/put', { key: Buffer.from(key).toString('base64') }) : other.write(key, '1'));
  await show('/');
  await find('山田\u3000太郎');
  await sees(/^1 found/);
  await page.getByLabel('Find a key').fill('/people/');
  await page.locator(`option[value="${key}"]`).waitFor({ state: 'attached' });
  await find('/山田\u3000太郎');
  await sees('It is a part of these paths:');
}

/** @param {Actor} actor */
async function fieldsKeepALineBreak({ page, dialog, other, show, shows, click, sees }) {
  await other.write('/a\nb\\n/k', '1');
  await show('/a\nb\\n/k');
  await shows('1');
  for (const [button, name] of [['Rename', '2'], ['New key', 'new']]) {
    await click(button);
    await dialog.locator('input:focus').pressSequentially(name);
    await scene(page, 'escapes');
    await page.keyboard.press('Enter');
    await page.waitForURL(new RegExp(name + '$'));
  }
  await show('/a\nb\\n/');
  await click('Copy');
  await click('Show what would change');
  await click('Write 2 keys');
  await sees('2 keys were written.');
  assert.equal(await other.read('/a\nb\\n-copy/k2'), '1');

  // In the field of an ordinary name, a backslash is itself.
  await show('/');
  await click('New key');
  await dialog.getByLabel('Name').fill('/C:\\new');
  await dialog.getByLabel('Value').fill('2');
  await click('Create');
  await shows('2');
  assert.equal(await other.read('/C:\\new'), '2');
}

// The key also stays in view when the page reads the tree again.
/** @param {Actor} actor */
async function foundKeyIsInTheTree({ page, other, show, sees, find, inTree }) {
  await other.fill('/long', 2100);
  await show('/');
  await sees(/^live$/);
  await find('k2099');
  await page.getByRole('link', { name: '/long/k2099' }).click();
  await inTree('k2099').waitFor();
  await Promise.all([
    page.waitForResponse(/heartbeat|v3\/watch/), page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')))]);
  await other.write('/long/k2098a', 'x');
  await inTree('k2098a').waitFor();
}

/** @param {Actor} actor */
async function largeValue({ page, dialog, other, v3, show, click, sees }) {
  const value = 'x'.repeat(v3 ? 1100000 : 2000000);
  await other.write('/large', value);
  await show('/large');
  await sees('too much to show');
  await click('Set TTL');
  await dialog.getByLabel('Expires after').fill('9000');
  await page.keyboard.press('Enter');
  await sees('The TTL was changed.');
  await scene(page, 'large');
  await click('Rename');
  await dialog.getByLabel('New name').fill('/moved');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: /moved/ }).waitFor();
  assert.ok(await other.read('/moved') === value, 'the value has changed');
  await click('Remove');
  await dialog.locator('.primary').press('Enter');
  await sees('Removed /moved');
}

// One key of a transaction has changed since the preview.
/** @param {Actor} actor */
async function largeUndo({ page, url, other, v3, show, unfold, undo, confirm, sees }) {
  await other.fill('/undo', 600);
  await (v3 ? ask3(url, 'kv/deleterange', { key: btoa('/undo/'), range_end: btoa('/undo0') }) : remove(url, '/undo'));
  await other.write('/undo/other', '1');
  await show('/undo/');
  await unfold();
  await undo('removed');
  await sees('600 to bring back');
  await other.write('/undo/k0599', 'theirs');
  let requests = 0;
  page.on('request', (request) => { requests += Number(request.method() === 'PUT' || request.url().endsWith('txn')); });
  await confirm(/600 of 601 changes were made.*left alone: \/undo\/k0599/);
  assert.deepEqual([await other.count('/undo'), await other.read('/undo/k0599')], [600, 'theirs']);
  assert.ok(requests < 150, `the undo took ${requests} requests, want fewer than 150`);
}

runCases([namesLookDifferent, searchTakesNoEscapes, fieldsKeepALineBreak, foundKeyIsInTheTree, largeValue, largeUndo]);
