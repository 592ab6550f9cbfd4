// What the page proposes works, and does what the page says. The server has just started.
const assert = require('node:assert/strict');
const { runCases } = require('./cases.js');
const { ask3, get, put } = require('./page.js');

/** @typedef {import('./cases.js').Actor} Actor */

/** @param {Actor} actor @param {string} to */
async function askToRename({ dialog, click }, to) {
  await click('Rename');
  await dialog.getByLabel('New name').fill(to);
  await dialog.getByLabel('New name').press('Enter');
}

/** @param {Actor} actor */
async function proposedTime({ page, dialog, other, show, unfold, click }) {
  await other.write('/young', '1');
  await show('/young');
  await unfold();
  await click('Go back to a time');
  await page.waitForFunction(() => {
    const field = /** @type {HTMLInputElement | null} */ (document.querySelector('[name=time]'));
    return field && Date.now() - Date.parse(field.value) < 5 * 60 * 1000;
  });
  await click('Show what would change');
  await dialog.getByText('Nothing would change.').waitFor();
}

/** @param {Actor} actor */
async function twoRequestsAreNoRename({ other, show, unfold, undo, previews }) {
  await other.write('/two/a', 'same');
  await other.remove('/two/a');
  await other.write('/two/b', 'same');
  await show('/two/b');
  await unfold();
  await undo('same');
  await previews('1 to remove', ['- /two/b  “same”']);
}

// The undo of a long transaction also removes the directories that the transaction has made.
/** @param {Actor} actor */
async function aLongTransaction({ url, v3, other, show, unfold, undo, sees, confirm }) {
  const keys = Array.from({ length: 129 }, (_, i) => `/many/${i % 2}/${i}`);
  await other.write('/many/earlier', 'x');
  const ops = keys.map((key) => ({ method: 'PUT', key, value: 'x' }));
  if (v3) await ask3(url, 'kv/txn', { success: keys.map((key) => ({ request_put: { key: btoa(key), value: btoa('x') } })) });
  else assert.ok((await fetch(url + '/v2/txn', { method: 'POST', body: JSON.stringify({ ops }) })).ok);
  await show(keys[7]);
  await unfold();
  await undo('x');
  await sees('Put /many/1/7 and 128 more back');
  await confirm(v3 ? '129 changes were made.' : '131 changes were made.');
  assert.equal(await other.count('/many'), 1);
}

/** @param {Actor} actor */
async function aTTLWithAnExponent({ dialog, show, click, sees }) {
  await show('/exponent');
  await click('Create it');
  await dialog.getByLabel('Expires after').fill('1e3');
  await click(/^Create$/);
  await sees(/expires in 1\d min/);
  await click('Set TTL');
  await dialog.getByLabel('Expires after').fill('9000.0');
  await click(/^Set$/);
  await sees('expires in 2 h');
}

/** @param {Actor} actor */
async function aTTLAfterASave({ dialog, value, other, show, shows, click, sees }) {
  await other.write('/saved', 'old');
  await show('/saved');
  await shows('old');
  await value.fill('new');
  await click('Save');
  await sees('Saved.');
  await click('Set TTL');
  await dialog.getByLabel('Expires after').fill('9000');
  await click(/^Set$/);
  await sees('The TTL was changed.');
  assert.equal(await other.read('/saved'), 'new');
}

/** @param {Actor} actor */
async function lineEndsOfAnEarlierValue({ page, rows, other, show, shows, unfold, click, sees }) {
  for (const [key, earlier, current] of [['/dos', 'a\r\nb\r\n', 'a\nb\n'], ['/unix', 'a\nb\n', 'c\r\n']]) {
    await other.write(key, earlier);
    await other.write(key, current);
    await show(key);
    await page.reload();
    await unfold();
    await rows.last().scrollIntoViewIfNeeded();
    await rows.nth(1).getByRole('button', { name: 'Edit this one' }).press('Enter');
    await shows('a\nb\n');
    await click('Save');
    await sees('Saved.');
    assert.equal(await other.read(key), earlier);
  }
}

/** @param {Actor} actor */
async function renameAndTheTTLOfADirectory(actor) {
  const { page, url, dialog, other, show, shows, sees } = actor;
  await put(url, '/brief', { dir: 'true', ttl: '9000' });
  await other.write('/lasting', 'v');
  await show('/lasting');
  for (const [to, warning] of [['/brief/new/k', 'the key expires with a directory'], ['/free', 'no longer expires']]) {
    await shows('v');
    await askToRename(actor, to);
    await sees(warning);
    assert.equal(await other.read(to), undefined);
    await dialog.locator('.primary').press('Enter');
    await page.getByRole('heading', { name: to.split('/').at(-1), level: 1 }).waitFor();
    assert.equal(await other.read(to), 'v');
  }
}

/** @param {Actor} actor */
async function hiddenNames({ page, dialog, other, show, listed, click }) {
  await other.write('/mix/only/_x', '1');
  await other.write('/mix/_sec/a', '1');
  await show('/mix/');
  await listed('only/ no visible entries').waitFor();
  await show('/mix/_sec/');
  await listed('a 1').waitFor();
  await page.getByRole('navigation', { name: 'Tree' }).getByRole('button', { name: 'New key' }).press('Enter');
  assert.equal(await dialog.getByLabel('Name').inputValue(), '/mix/_sec/');
  await click('Cancel');
}

/** @param {Actor} actor */
async function copyOfAnEmptyDirectory({ url, show, click, sees }) {
  await put(url, '/void', { dir: 'true' });
  await show('/void/');
  await click('Copy');
  await click('Show what would change');
  await sees('+ /void-copy/');
  await click('Write 1 key');
  await sees('1 key was written.');
  assert.equal((await get(url, '/void-copy')).dir, true);
}

/** @param {Actor} actor */
async function manualWithoutItsSlash({ page, url }) {
  await page.goto(url + '/ui/manual');
  await page.locator('article a[href="security.md"]').first().click();
  await page.waitForURL(url + '/ui/manual/security.md');
  assert.equal(await page.locator('article a[href^="../"]').count(), 0);
  assert.equal((await page.request.get(url + '/ui/manual/images/ui.png')).headers()['content-type'], 'image/png');
  await page.goto(url + '/ui/manual/reference/troubleshooting.md');
  await page.locator('#a-member-cannot-be-reached + table').getByText('no response within').waitFor();
}

runCases([proposedTime, twoRequestsAreNoRename, aLongTransaction, aTTLWithAnExponent, aTTLAfterASave, lineEndsOfAnEarlierValue],
  [renameAndTheTTLOfADirectory, hiddenNames, copyOfAnEmptyDirectory, manualWithoutItsSlash]);
