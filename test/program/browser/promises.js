// What the page proposes works, and does what the page says. The server has just started.
const assert = require('node:assert/strict');
const { runCases } = require('./cases.js');
const { get, put } = require('./page.js');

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
async function undoOfARename(actor) {
  const { page, other, show, unfold, undo, previews, confirm, sees } = actor;
  for (const [from, to] of [['/s/k', '/s/k2'], ['/here/k', '/far/away/k']]) {
    await other.write(from, 'kept');
    await show(from);
    await actor.shows('kept');
    await askToRename(actor, to);
    await page.waitForURL((url) => url.hash.endsWith(to));
    await other.write('/s/later', from);
    await page.reload();
    await unfold();
    await undo('kept');
    await sees(`That change was a rename of ${from}.`);
    await previews('1 to remove', [`- ${to}  “kept”`, `+ ${from}  “kept”`]);
    await confirm('2 changes were made.');
    assert.deepEqual([await other.read(from), await other.read(to), await other.read('/s/later')], ['kept', undefined, from]);
  }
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

// A rename has two writes. The page does not search the whole tree for the old name of any other key.
/** @param {Actor} actor */
async function aLongTransactionIsNoRename({ page, other, open, undo, previews }) {
  await other.fill('/many', 100);
  for (const key of ['/many/k0001', '/many/k0099']) {
    await open(key);
    await undo('x');
    await previews('1 to remove', [`- ${key}  “x”`]);
    const asked = await page.evaluate(() => performance.getEntriesByType('resource').map(({ name }) => name));
    assert.deepEqual(asked.filter((url) => url.includes('/v2/past/keys/?')), []);
  }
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
}

runCases([proposedTime, undoOfARename, twoRequestsAreNoRename, lineEndsOfAnEarlierValue],
  [aLongTransactionIsNoRename, renameAndTheTTLOfADirectory, hiddenNames, copyOfAnEmptyDirectory, manualWithoutItsSlash]);
