// The page says what it has left out, and what has become of a key. The URL of the test controls the server.
const assert = require('node:assert/strict');
const { runCases } = require('./cases.js');
const { ask3, get, hold, put, put3 } = require('./page.js');

/** @typedef {import('./cases.js').Actor} Actor */

/** @param {Actor} actor */
const bar = ({ page }) => page.getByRole('group', { name: 'Removal' });

// removeKey removes a key on the page.
/** @param {Actor} actor @param {string} key */
async function removeKey(actor, key) {
  await actor.other.write(key, 'old');
  await actor.show(key);
  await actor.shows('old');
  await actor.click('Remove');
  await actor.dialog.locator('.primary').press('Enter');
  await bar(actor).waitFor();
}

/** @param {Actor} actor @param {string} key @param {string} value */
async function writeWithTTL({ url, v3 }, key, value) {
  if (!v3) return put(url, key, { value, ttl: '9000' });
  return put3(url, key, value, (await ask3(url, 'lease/grant', { TTL: 9000 })).ID);
}

// The new server has the same cluster ID, and a higher index.
/** @param {Actor} actor */
async function undoEndsWithItsData(actor) {
  const { page, control, other, rows, click, sees, unfold, previews } = actor;
  await other.write('/app/keep', '1');
  await removeKey(actor, '/app/a');
  await unfold();
  await rows.filter({ hasText: 'removed' }).waitFor();
  await fetch(control + '/stop');
  await sees('not live');
  await fetch(control + '/start');
  await sees(/^live$/);
  await click(/^Undo$/); // which outlasts a restart
  await previews('1 to bring back', ['+ /app/a  “old”']);
  await click('Cancel');

  await page.context().setOffline(true);
  await fetch(control + '/stop');
  await fetch(control + '/empty');
  for (const key of ['/x', '/y', '/z', '/app/keep', '/app/a']) await other.write(key, 'new');
  await page.context().setOffline(false);
  await bar(actor).waitFor({ state: 'detached' });
  await rows.filter({ hasText: 'removed' }).waitFor({ state: 'detached' });
}

/** @param {Actor} actor */
async function undoInTheHistory(actor) {
  const { page, other, show, sees, unfold, undo, confirm, listed } = actor;
  await other.write('/elsewhere/k', '1');
  await other.write('/h/keep', '1');
  await removeKey(actor, '/h/a');
  await show('/elsewhere/');
  await listed('k 1').waitFor();
  await show('/h/');
  await listed('keep 1').waitFor();
  await unfold();
  await undo('removed');
  await sees('1 to bring back');
  await page.goBack();
  await confirm('Undo of /h/a: 1 change was made.');
  await bar(actor).waitFor({ state: 'detached' });
}

/** @param {Actor} actor */
async function outcomeCountsKeysThatExpire(actor) {
  const { page, dialog, other, show, click, sees, confirm } = actor;
  await other.write('/three/a', '1');
  for (const name of ['b', 'c']) await writeWithTTL(actor, '/three/' + name, '1');
  await show('/three/');
  await click('Remove');
  await sees('This removes');
  await dialog.getByLabel('Number of keys').fill('3');
  await page.keyboard.press('Enter');
  await click(/^Undo$/);
  await confirm('1 change was made. 2 keys with a TTL or a lease are left alone.');
}

/** @param {Actor} actor */
async function keyEndsDuringAnEdit(actor) {
  const { page, other, value, show, shows, click, sees } = actor;
  await writeWithTTL(actor, '/timed', 'up');
  await show('/timed');
  await shows('up');
  await value.fill('mine');
  await other.remove('/timed');
  await sees('Saving makes it anew, without a TTL.');
  await hold(page, /keys\/timed\?prevExist|kv\/txn/, () => click('Save'), () => sees('Saving…'));
  await sees('Saved, without a TTL.');
}

/** @param {Actor} actor */
async function largeValue(actor) {
  await writeWithTTL(actor, '/large', 'x'.repeat(1.25 * 2 ** 20));
  await actor.show('/large');
  await actor.sees(/^\s*expires in 2 h .* 1\.3 MiB/);
}

/** @param {Actor} actor */
async function exactNameComesFirst({ page, other, show, find }) {
  await other.fill('/a-many', 600);
  await other.write('/web/k0', '1');
  await show('/web/');
  await find('k0');
  await page.getByText('The first 500 are here.').waitFor();
  assert.equal(await page.locator('.hits li').first().innerText(), '/web/k0');
}

/** @param {Actor} actor */
async function importAtAnUnusedName({ v3, go, click, sees, preview, listed }) {
  await go(v3 ? 'v3=/w/' : '/w');
  await preview({ a: '1', b: '2' });
  await click('Write 2 keys');
  await sees('2 keys were written.');
  await listed('b 2').waitFor();
}

/** @param {Actor} actor */
async function undoBelowAKey({ other, sees, open, undo }) {
  await other.write('/pk/d/a', '1');
  await other.remove('/pk');
  await other.write('/pk', 'now a key');
  await open('/pk/d');
  await undo('directory removed');
  await sees('/pk is a key now, so nothing can be below it.');
}

/** @param {Actor} actor */
async function hiddenKeys({ page, url, other, show, find, sees, listed }) {
  await other.write('/config/_token', '1');
  await page.setViewportSize({ width: 375, height: 700 });
  await show('/config');
  await sees('This directory has no visible keys.');
  await find('_token');
  await sees('0 found');
  await page.getByRole('button', { name: 'Include them' }).click();
  await page.getByRole('region', { name: 'Found' }).getByRole('link', { name: '/config/_token' }).click();
  await page.getByRole('heading').getByRole('link', { name: 'config/' }).click();
  await listed('_token 1').waitFor();
  await page.waitForURL(url + '/ui/?hidden#/config');
  await page.reload();
  await listed('_token 1').waitFor();
  await page.setViewportSize({ width: 1100, height: 700 });
}

/** @param {Actor} actor */
async function nameThatIsNotText({ page, url, dialog, value, show, shows, click, sees, listed, inTree }) {
  await put(url, '/latin/caf%e9', { value: 'old' });
  await show('/latin');
  await listed('caf\\xe9 old').getByRole('link').click();
  await shows('old');
  await page.reload();
  await put(url, '/latin/caf%e9', { value: 'live' });
  await shows('live');
  await value.fill('mine');
  await click('Save');
  await sees('Saved.');
  await click('Rename');
  await dialog.getByLabel('New name').fill('/latin/th\\xe9');
  await page.keyboard.press('Enter');
  await inTree('th\\xe9').waitFor();
  assert.equal((await get(url, '/latin/th%e9')).value, 'mine');

  await put3(url, '/in-v3', '1');
  await page.goto(url + '/ui/?#/latin/none%e9');
  await sees('Nothing in v3.');
}

// A gateway passes on only the routes that the page of 1.13.0 needed.
/** @param {Actor} actor */
async function narrowGateway({ page, other, value, go, show, shows, click, sees }) {
  await page.route(/v2\/(raw|access)/, (route) => route.fulfill({ contentType: 'text/html', body: '<p>Welcome' }));
  await other.write('/gated', 'old');
  await show('/gated');
  await shows('old');
  await value.fill('new');
  await click('Save');
  await sees('Saved.');
  await go('access');
  await sees('The other roles and users cannot be read. They need /v2/access');
  await page.getByRole('row', { name: /anybody without a password/ }).waitFor();
}

// The server's history will not get the removal back, so the page stops asking for it.
/** @param {Actor} actor */
async function undoEndsWithThePast(actor) {
  const { page, sees } = actor;
  const cleared = { errorCode: 401, message: 'The event in requested index is outdated and cleared' };
  for (const response of [{ status: 400, json: cleared }, { status: 404, body: 'no such route' }]) {
    await removeKey(actor, '/old/k' + response.status);
    await sees(/^live$/);
    await page.route(/v2\/past\/keys.*index=/, (route) => route.fulfill(response));
    await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
    await bar(actor).waitFor({ state: 'detached' });
  }
}

runCases([undoEndsWithItsData, undoInTheHistory, outcomeCountsKeysThatExpire, keyEndsDuringAnEdit, largeValue,
  exactNameComesFirst, importAtAnUnusedName], [undoBelowAKey, hiddenKeys, nameThatIsNotText, narrowGateway, undoEndsWithThePast]);
