// The page shows no old data as if it were current. The test's URL is that of startControlled.
const assert = require('node:assert/strict');
const { runCases } = require('./cases.js');
const { intercept, put } = require('./page.js');

/** @typedef {import('./cases.js').Actor} Actor */

// loseDisk gives the member an empty disk. The page's watch gets through again only after refill.
/** @param {Actor} actor @param {() => Promise<unknown>} refill */
async function loseDisk({ page, control }, refill) {
  const requests = /\/v[23]\//;
  await page.route(requests, (route) => route.abort());
  for (const order of ['/stop', '/empty']) await fetch(control + order);
  await refill();
  await page.unroute(requests);
}

// The new cluster has the same ID, and its key has the same index as the lost key.
/** @param {Actor} actor */
async function emptyDiskWithTheSameIndex(actor) {
  const { other, show, shows, sees, listed } = actor;
  await other.write('/same/k', 'lost');
  await show('/same/');
  await listed('k lost').waitFor();
  await sees(/^live$/);
  await loseDisk(actor, () => other.write('/same/k', 'second'));
  await listed('k second').getByRole('link').click();
  await shows('second');
  await loseDisk(actor, () => other.write('/same/k', 'third'));
  await shows('third');
}

/** @param {Actor} actor */
async function emptyDiskWithALowerIndex(actor) {
  const { page, other, show, sees, listed, inTree } = actor;
  await other.write('/app/a', '1');
  await show('/app/');
  await sees(/^live$/);
  await other.write('/app/lost', '1');
  const event = page.getByRole('table', { name: 'What happens here' }).getByText('lost');
  await event.waitFor();
  await loseDisk(actor, () => other.write('/app/new', '2'));
  for (const gone of [listed('lost 1'), inTree('lost'), event]) await gone.waitFor({ state: 'detached' });
  await sees(/^live$/);
  await other.write('/app/newer', '3');
  for (const there of [listed('new 2'), listed('newer 3'), inTree('new'), inTree('newer')]) await there.waitFor();
}

/** @param {Actor} actor */
async function emptyDiskWithAHigherIndex(actor) {
  const { other, show, sees, listed, inTree } = actor;
  await other.write('/high/lost', '1');
  await show('/high/');
  await sees(/^live$/);
  await loseDisk(actor, async () => {
    for (let i = 0; i < 20; i++) await other.write(i ? '/elsewhere' : '/high/new', '2');
  });
  for (const there of [listed('new 2'), inTree('new')]) await there.waitFor();
  for (const gone of [listed('lost 1'), inTree('lost')]) await gone.waitFor({ state: 'detached' });
}

// watchAgain has the page end its watch and begin another, as when its tab or its member is back.
/** @param {Actor} actor */
const watchAgain = ({ page }) => page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));

// A load balancer has sent one request to a member that never responds.
/** @param {Actor} actor */
async function silentMemberBehindAProxy(actor) {
  const { page, other, show, shows, sees, inTree } = actor;
  await other.write('/silent/k', '1');
  await show('/silent/k');
  await shows('1');
  await sees(/^live$/);
  await intercept(page, /limit=1000|heartbeat|v3\/(kv\/range|watch)/, () => watchAgain(actor));
  await watchAgain(actor);
  await other.write('/silent/later', '2');
  await inTree('later').waitFor();
  await sees(/^live$/);
}

// While the page reads the later parts of a large directory, the server's history passes the first part.
/** @param {Actor} actor */
async function largeDirectoryOnABusyServer(actor) {
  const { page, other, show, sees, inTree } = actor;
  await other.fill('/large', 1100);
  await show('/large/k1099');
  await inTree('k1099').waitFor();
  await sees(/^live$/);
  await page.route(/limit=1000.*after=/, (route) => other.fill('/busy', 1100).then(() => route.continue()));
  await Promise.all([page.waitForResponse(/heartbeat/), watchAgain(actor)]);
  await sees(/^live$/);
}

/** @param {Actor} actor */
async function hiddenKey({ page, other, show, shows, sees, inTree }) {
  await other.write('/_locks/backup', 'one');
  await show('/_locks/backup');
  await shows('one');
  await sees(/^live$/);
  await other.write('/_locks/backup', 'two');
  await shows('two');
  await other.remove('/_locks/backup');
  await sees('This key was removed.');

  await other.write('/made/_by', 'a hidden key');
  await inTree('made 0').waitFor();
  assert.equal(await page.getByRole('treeitem', { name: '_locks' }).count(), 0);
}

/** @param {Actor} actor */
async function hiddenKeysInLists({ page, other, show, sees, listed, inTree }) {
  await other.write('/mixed/_old', '1');
  await show('/mixed/');
  await page.getByLabel('hidden').check();
  await listed('_old 1').waitFor();
  await sees(/^live$/);
  await other.write('/mixed/_new', '2');
  await other.remove('/mixed/_old');
  for (const there of [listed('_new 2'), inTree('_new')]) await there.waitFor();
  for (const gone of [listed('_old 1'), inTree('_old')]) await gone.waitFor({ state: 'detached' });
}

/** @param {Actor} actor */
async function searchAgain({ other, show, sees, find, click }) {
  await show('/');
  await sees(/^live$/);
  await find('needle');
  await sees(/^0 found/);
  await other.write('/needle', 'x');
  await find('needle');
  await sees(/^1 found/);
  await other.remove('/needle');
  await sees('Keys have changed since this search.');
  await click('Search again');
  await sees(/^0 found/);
}

// A list that is empty for a moment loses its scroll position and the keyboard's focus.
/** @param {Actor} actor */
async function hitsStayDuringAGap(actor) {
  const { page, other, show, sees, find } = actor;
  await other.write('/straw1', 'x');
  await show('/');
  await sees(/^live$/);
  await find('straw');
  await sees(/^1 found/);
  await page.locator('.hits a').focus();
  await other.write('/straw2', 'x');
  await watchAgain(actor);
  await sees(/^2 found/);
  assert.deepEqual(await page.locator('.hits a:focus').allTextContents(), ['/straw1']);
}

/** @param {Actor} actor */
async function discardEndsAConflict({ page, other, show, shows, sees, click, value }) {
  await other.write('/contested', 'orig');
  await show('/contested');
  await value.fill('B');
  await other.write('/contested', 'A');
  await sees('Somebody else has changed this key.');
  await click('Discard');
  await shows('A');
  assert.equal(await page.getByRole('button', { name: 'Save mine' }).count(), 0);
}

/** @param {Actor} actor */
async function directoryWithATTL({ url, dialog, other, show, sees, click }) {
  await put(url, '/brief', { dir: 'true', ttl: '9000' });
  await other.write('/brief/k', '1');
  await show('/brief/k');
  await click('Remove');
  await dialog.getByText('This key expires, so an undo does not bring it back.').waitFor();
  await click('Cancel');
  await sees('This key expires with a directory above it');
  await show('/brief/');
  await sees(/This directory expires in 2 h/);
}

runCases([
  emptyDiskWithTheSameIndex, emptyDiskWithALowerIndex, emptyDiskWithAHigherIndex, silentMemberBehindAProxy, searchAgain,
  hitsStayDuringAGap, discardEndsAConflict,
], [hiddenKey, hiddenKeysInLists, directoryWithATTL, largeDirectoryOnABusyServer]);
