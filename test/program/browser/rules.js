// Quick cases for the page's three rules (see internal/api/ui/ui.go). Each holds a response back.
const assert = require('node:assert/strict');
const { adminOfV2, asRoot } = require('./admin.js');
const { holdResponse, intercept, journey } = require('./page.js');
const { userOf } = require('./past.js');

/** @typedef {ReturnType<typeof userOf>} User */

/** @param {User} user @param {string} text */
const shows = ({ page }, text) => page.waitForFunction((wanted) => document.querySelector('textarea')?.value === wanted, text);

// Events overtake the first read of a key, and of a directory.
/** @param {User} user */
async function viewStaysCurrent(user) {
  const { page, url, go } = user;
  /** @param {string} key @param {string} marker a key whose event follows */
  async function change(key, marker) {
    for (const name of [key, '/' + marker]) await asRoot(url, 'PUT', 'raw' + name, 'new');
    await page.getByRole('treeitem', { name: marker }).waitFor();
  }
  await holdResponse(page, /keys\/apple\?encoding/, () => go('/apple'), () => change('/apple', 'first'));
  await shows(user, 'new');
  await holdResponse(page, /keys\/cfg\/\?limit=1000/, () => go('/cfg'), () => change('/cfg/three', 'second'));
  await page.getByRole('treeitem', { name: 'three' }).waitFor();
}

// The user cancels the removal of a directory while the page counts its keys again.
/** @param {User} user */
async function closedSendsNothing(user) {
  const { page, url, dialog, go, click, sees, listed } = user;
  await go('/app');
  await listed('a value of /app/a').waitFor();
  await click('Remove');
  await sees('This removes');
  await dialog.getByLabel('Number of keys').fill('2');
  await holdResponse(page, /countKeys/, () => page.keyboard.press('Enter'), () => click('Cancel'));
  await go('/app/x');
  await shows(user, 'value of /app/x');
  await asRoot(url, 'GET', 'keys/app/x?quorum=true');
}

// Escape stops a copy at once. The browser's event "close" may come too late, so here it never comes.
/** @param {User} user */
async function escapeStopsCopy({ page, go, click, sees, listed }) {
  await page.evaluate(() => document.addEventListener('close', (event) => event.stopPropagation(), { capture: true, once: true }));
  await go('/app');
  await listed('a value of /app/a').waitFor();
  await click('Copy');
  await click('Show what would change');
  await holdResponse(page, /app-copy\/\w\?/, () => click('Write 2 keys'), () => page.keyboard.press('Escape'));
  await sees('Cancelled. 1 key was written.');
}

// Root leaves a draft and a removal behind. The response to the removal comes after Ann's sign-in.
/** @param {User} user */
async function signInBeginsVisit(user) {
  const { page, url, dialog, value, go, click, signIn } = user;
  await adminOfV2(url).addRole('ann', ['/app/*']);
  await adminOfV2(url).addUser('ann', ['ann']);
  await go('/app/a');
  await shows(user, 'value of /app/a');
  await value.fill('draft of root');
  await go('/other/y');
  await shows(user, 'value of /other/y');
  await click('Remove');
  await holdResponse(page, /other\/y\?prevIndex/, () => dialog.locator('.primary').press('Enter'), async () => {
    await click('Cancel');
    await go('/app/a');
    await click('root');
    await signIn('ann', 'p');
  });
  await shows(user, 'value of /app/a');
  assert.doesNotMatch(await page.locator('body').innerText(), /other|●/);
  await page.locator('#user:focus').press('Enter');
  await signIn('root', 'r');
  await shows(user, 'draft of root');
  await page.locator('textarea:focus').waitFor();
}

// A read that root has begun ends with Ann's sign-in.
/** @param {User} user */
async function signInAbortsReads({ page, go, click, signIn }) {
  const read = await intercept(page, /keys\/apple\?encoding/, () => go('/apple'));
  await go('/app/x');
  await click('root');
  await Promise.all([page.waitForEvent('requestfailed', (request) => request === read.request()), signIn('ann', 'p')]);
}

journey({}, async (page, url) => {
  const user = userOf(page, url);
  await user.signIn('root', 'r');
  await user.sees(/^live$/);
  for (const rule of [viewStaysCurrent, closedSendsNothing, escapeStopsCopy, signInBeginsVisit, signInAbortsReads]) await rule(user);
});
