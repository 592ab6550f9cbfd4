// Signing out, and what Ann can do, who may write below /app/ and only read below /cfg/.
const assert = require('node:assert/strict');
const { adminOfV2, adminOfV3, asRoot } = require('./admin.js');
const { runCases } = require('./cases.js');
const { openManual, scene } = require('./page.js');

/** @typedef {import('./cases.js').Actor} Actor */

const whoAreYou = 'This server wants to know who you are.';

/** @param {Actor} actor */
const adminOf = ({ url, v3 }) => (v3 ? adminOfV3(url) : adminOfV2(url));

/** @param {Actor} actor */
async function addAnn(actor) {
  const admin = await adminOf(actor);
  await admin.addRole('ann', ['/app/*', '/cfg/*', '/cfg2/*'], ['/app/*']);
  await admin.addUser('ann', ['ann']);
}

// One click signs out of both APIs.
/** @param {Actor} actor */
async function signOut({ page, v3, go, click, sees, shows, signIn }) {
  const places = v3 ? ['/apple', 'v3=/apple'] : ['v3=/apple', '/apple'];
  for (const place of places) {
    await go(place);
    await signIn('root', 'r');
    await shows('value of /apple');
  }
  await scene(page, 'sign-out');
  await click('Sign out');
  for (const place of places.reverse()) {
    await go(place);
    await page.locator(`.name[href="#${place.startsWith('v3') ? 'v3' : ''}"]`).waitFor();
    await sees(whoAreYou);
    assert.equal(await page.locator('textarea, [role=treeitem]').count(), 0);
  }
}

/** @param {Actor} actor */
async function manualKeepsTheSignIn({ page, show, signIn }) {
  await show('/apple');
  await signIn('root', 'r');
  const manual = await openManual(page.getByRole('link', { name: 'Manual' }));
  await manual.waitForURL(/manual/);
  await manual.close();
  await page.getByRole('button', { name: 'root' }).waitFor();
}

// Playwright turns the back/forward cache off, so the case sends the event with which a page enters it.
/** @param {Actor} actor */
async function cacheKeepsNoPassword({ page, show, shows, sees, signIn }) {
  await show('/apple');
  await signIn('root', 'r');
  await shows('value of /apple');
  await page.evaluate(() => dispatchEvent(new PageTransitionEvent('pagehide', { persisted: true })));
  await sees(whoAreYou);
  assert.equal(await page.locator('textarea, [role=treeitem]').count(), 0);
}

/** @param {Actor} actor */
async function undoInTheHistory({ dialog, show, click, shows, signIn, listed, unfold, undo, confirm }) {
  await show('/app/a');
  await signIn('ann', 'p');
  await shows('value of /app/a');
  await click('Remove');
  await dialog.locator('.primary').press('Enter');
  await listed('x value of /app/x').waitFor();
  await unfold();
  await undo('removed');
  await confirm('1 change was made.');
}

/** @param {Actor} actor */
async function previewNamesRights({ page, dialog, show, click, sees, signIn }) {
  await show('/cfg/');
  await signIn('ann', 'p');
  await sees('Export');
  assert.deepEqual(await page.locator('.detail > .buttons button').allTextContents(), ['Copy', 'Export']);
  await click('Copy');
  await dialog.getByLabel('To', { exact: true }).fill('/cfg2');
  await click('Show what would change');
  await sees('You may not change /cfg2/one.');
}

/** @param {Actor} actor */
async function ownHiddenKey(actor) {
  const { url, show, shows, sees, signIn } = actor;
  await (await adminOf(actor)).put('/app/_lock');
  await show('/app/_lock');
  await signIn('ann', 'p');
  await shows('value of /app/_lock');
  await sees(/^live$/);
  await asRoot(url, 'PUT', 'raw/app/_lock', 'new');
  await shows('new');
}

/** @param {Actor} actor */
async function removeOwnDirectory({ page, dialog, show, click, sees, signIn, confirm, listed }) {
  await show('/app/');
  await signIn('ann', 'p');
  await click('Remove');
  await dialog.getByLabel('Number of keys').fill((await dialog.locator('strong').innerText()).split(' ')[0]);
  await page.keyboard.press('Enter');
  await sees(/^Removed \/app/);
  await click('Undo');
  await confirm(/changes? (was|were) made\./);
  await show('/app/');
  await listed('x value of /app/x').waitFor();
}

runCases([addAnn, signOut, manualKeepsTheSignIn, cacheKeepsNoPassword, previewNamesRights, removeOwnDirectory],
  [undoInTheHistory, ownHiddenKey]);
