// A service renews the TTL of its v2 key, which makes no event.
const assert = require('node:assert/strict');
const { runCases } = require('./cases.js');
const { get, hold, put } = require('./page.js');

/** @typedef {import('./cases.js').Actor} Actor */

/** @param {string} url @param {string} key */
const renew = (url, key) => put(url, key, { refresh: 'true', prevExist: 'true', ttl: '9000' });

// register writes a key with a TTL, and opens it.
/** @param {Actor} actor @param {string} key */
async function register({ url, show, sees }, key, value = 'up') {
  await put(url, key, { value, ttl: '3000' });
  await show(key);
  await sees(/expires in \d+ min/);
}

// overtake runs start(), and changes the key between the page's last read and the write that start() causes.
/** @param {Actor} actor @param {() => unknown} start @param {() => unknown} change */
const overtake = ({ page }, start, change) => hold(page, /prevIndex=|\/v2\/txn/, start, change);

/** @param {Actor} actor */
async function showsTheRenewedTime(actor) {
  const { page, url, dialog, click, sees } = actor;
  await register(actor, '/svc/shown', '\0 is no text');
  await renew(url, '/svc/shown');
  await sees('expires in 2 h');
  assert.equal(await page.getByText('It has just been changed.').count(), 0);
  await put(url, '/svc/shown', { refresh: 'true', ttl: '90000' });
  await click('Set TTL');
  assert.ok(Number(await dialog.getByLabel('Expires after').inputValue()) > 80000);
}

/** @param {Actor} actor */
async function aRefreshAddsATTL({ url, dialog, show, shows, click, sees }) {
  await put(url, '/svc/permanent', { value: 'up' });
  await show('/svc/permanent');
  await shows('up');
  await sees(/^live$/);
  await renew(url, '/svc/permanent');
  await sees('expires in 2 h');
  await click('Remove');
  await dialog.locator('.primary').press('Enter');
  await sees('Removed /svc/permanent');
}

/** @param {Actor} actor */
async function anIdleViewReadsNoValue({ page, url, show, shows, sees }) {
  await put(url, '/svc/idle', { value: 'a long value' });
  await show('/svc/idle');
  await shows('a long value');
  await sees(/^live$/);
  let inARow = 0; // the view reads the value while it opens
  await page.waitForRequest((request) => {
    if (request.url().includes('/v2/keys/svc/idle?')) inARow = request.url().includes('values=false') ? inARow + 1 : 0;
    return inARow === 3;
  });
}

/** @param {Actor} actor */
async function renewalsDuringAConflict(actor) {
  const { url, dialog, value, click, sees } = actor;
  await register(actor, '/svc/contested');
  await value.fill('mine');
  await put(url, '/svc/contested', { value: 'theirs', ttl: '3000' });
  await sees('Somebody else has changed this key.');
  await renew(url, '/svc/contested');
  await sees('expires in 2 h');
  await click('Set TTL');
  assert.ok(Number(await dialog.getByLabel('Expires after').inputValue()) > 8000);
  await click(/^Set$/);
  await sees('The TTL was changed.');
  assert.deepEqual([await value.inputValue(), (await get(url, '/svc/contested')).value], ['mine', 'theirs']);
}

/** @param {Actor} actor */
const buttonsOfTheBanner = ({ page }) => page.getByRole('group', { name: 'Removal' }).getByRole('button').allTextContents();

/** @param {Actor} actor */
async function removeADirectoryWithATTL(actor) {
  const { page, url, dialog, show, click, sees } = actor;
  await put(url, '/brief', { dir: 'true', ttl: '9000' });
  await show('/brief');
  await sees('This directory expires');
  await Promise.all([page.waitForResponse(/v2\/past\/keys\/brief/).then((r) => r.finished()), click('Remove')]);
  await sees('This removes');
  await dialog.getByLabel('Number of keys').fill('0');
  await page.keyboard.press('Enter');
  await sees('Removed /brief');
  assert.deepEqual(await buttonsOfTheBanner(actor), ['Close']);
}

/** @param {Actor} actor */
async function remove(actor) {
  const { url, dialog, click, sees } = actor;
  await register(actor, '/svc/removed');
  await click('Remove');
  await overtake(actor, () => dialog.locator('.primary').press('Enter'), () => renew(url, '/svc/removed'));
  await sees('Removed /svc/removed');
  assert.equal(await get(url, '/svc/removed'), undefined);
  assert.deepEqual(await buttonsOfTheBanner(actor), ['Close']);
}

/** @param {Actor} actor */
async function anotherValueIsNoRenewal(actor) {
  const { url, dialog, click, sees } = actor;
  await register(actor, '/svc/taken');
  await click('Remove');
  await overtake(actor, () => dialog.locator('.primary').press('Enter'), () => put(url, '/svc/taken', { value: 'other', ttl: '3000' }));
  await sees('Not removed: somebody has changed it meanwhile.');
  assert.equal((await get(url, '/svc/taken')).value, 'other');
  await dialog.locator('.primary').press('Enter');
  await sees('Removed /svc/taken');
}

/** @param {Actor} actor */
async function saveRenameAndSetTTL(actor) {
  const { page, url, dialog, value, click, sees } = actor;
  const confirm = () => dialog.locator('.primary').press('Enter');
  await register(actor, '/svc/a');
  await value.fill('mine');
  await overtake(actor, () => click('Save'), () => renew(url, '/svc/a'));
  await sees('Saved.');
  assert.ok((await get(url, '/svc/a')).ttl > 8000);

  await click('Set TTL');
  await dialog.getByLabel('Expires after').fill('3000');
  await overtake(actor, confirm, () => renew(url, '/svc/a'));
  await sees('The TTL was changed.');
  assert.ok((await get(url, '/svc/a')).ttl <= 3000);

  await click('Rename');
  await dialog.getByLabel('New name').fill('/svc/b');
  await overtake(actor, confirm, () => renew(url, '/svc/a'));
  await page.waitForURL(/svc\/b$/);
  const moved = await get(url, '/svc/b');
  assert.ok(moved.value === 'mine' && moved.ttl > 8000);
}

/** @param {Actor} actor */
async function importOverIt({ url, show, preview, click, sees }) {
  await put(url, '/imported/web', { value: 'up', ttl: '3000' });
  await show('/imported/');
  await preview({ web: 'new' });
  await sees('loses its TTL');
  await renew(url, '/imported/web');
  await click('Write 1 key');
  await sees('1 key was written.');
  assert.equal((await get(url, '/imported/web')).value, 'new');
}

runCases([showsTheRenewedTime, aRefreshAddsATTL, renewalsDuringAConflict, removeADirectoryWithATTL, remove, anotherValueIsNoRenewal,
  saveRenameAndSetTTL, importOverIt, anIdleViewReadsNoValue]);
