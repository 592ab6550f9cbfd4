// The page says who is signed in, and why a request was refused. Both APIs have passwords, and the key
// /app/x. The URL of the test stops and starts the server.
const assert = require('node:assert/strict');
const { adminOfV2, adminOfV3 } = require('./admin.js');
const { runCases } = require('./cases.js');
const { hold } = require('./page.js');

/** @typedef {import('./cases.js').Actor} Actor */

const whoAreYou = 'This server wants to know who you are.';

/** @param {Actor} actor */
const adminOf = ({ url, v3 }) => (v3 ? adminOfV3(url) : adminOfV2(url));

/** @param {Actor} actor */
const otherHome = ({ v3 }) => (v3 ? '/' : 'v3');

/** @param {Actor} actor */
const signOutButton = ({ page }) => page.locator('header').getByRole('button', { name: 'Sign out' });

// enter signs in, and opens /app/x.
/** @param {Actor} actor @param {string} name */
async function enter({ show, signIn, shows }, name) {
  await show('/app/x');
  await signIn(name, name === 'root' ? 'r' : 'p');
  await shows('value of /app/x');
}

// visitOtherAPI waits for the question of the API in which nobody has signed in.
/** @param {Actor} actor */
async function visitOtherAPI(actor) {
  await actor.go(otherHome(actor));
  await actor.sees(whoAreYou);
}

/** @param {Actor} actor */
async function isSignedOut(actor) {
  await signOutButton(actor).waitFor({ state: 'detached' });
  await actor.show('/app/x');
  await actor.page.locator(`.name[href="#${actor.v3 ? 'v3' : ''}"]`).waitFor();
  await actor.sees(whoAreYou);
  assert.equal(await actor.value.count(), 0);
}

/** @param {Actor} actor */
async function signOutFromTheOtherAPI(actor) {
  await enter(actor, 'root');
  await visitOtherAPI(actor);
  await actor.click('Cancel');
  await actor.go('cluster');
  await signOutButton(actor).press('Enter');
  await isSignedOut(actor);
}

/** @param {Actor} actor */
async function emptyNameEndsBothSessions(actor) {
  await enter(actor, 'root');
  await visitOtherAPI(actor);
  await actor.dialog.getByLabel('Password').press('Enter');
  await isSignedOut(actor);
}

/** @param {Actor} actor */
async function searchEndsWithTheSession(actor) {
  const { page, find, click, show, shows, sees } = actor;
  await enter(actor, 'root');
  await find('hunter2');
  await sees('0 found');
  await show('/app/x');
  await page.goBack();
  await sees('0 found');
  await page.goForward();
  await shows('value of /app/x');
  await click('Sign out');
  await sees(whoAreYou);
  await page.goBack();
  await page.waitForURL((url) => /^(#v3|)$/.test(url.hash));
  assert.equal(await page.getByLabel('Find a key').inputValue(), '');
}

/** @param {Actor} actor */
async function passwordOfTheOtherAPI(actor) {
  const { page, v3, dialog, signIn, sees } = actor;
  await (await adminOf(actor)).addUser('only', []);
  await visitOtherAPI(actor);
  await dialog.getByLabel('Name').fill('only');
  await dialog.getByLabel('Password').fill('p');
  await page.keyboard.press('Enter');
  await sees(`Wrong name or password for ${v3 ? 'v2' : 'v3'} keys.`);
  await dialog.getByRole('link').click();
  await sees(`This sign-in is for ${v3 ? 'v3' : 'v2'} keys.`);
  await signIn('only', 'p');
  await sees('only has no role that may read keys.');
}

/** @param {Actor} actor */
async function rightsArrive(actor) {
  const { page, v3, go, signIn, sees, inTree, listed, hasTop } = actor;
  const admin = await adminOf(actor);
  await admin.addRole('late', []);
  await admin.addUser('late', ['late']);
  await go(v3 ? 'v3' : '');
  await signIn('late', 'p');
  await sees('late has no role that may read keys.');
  await admin.grant('late', '/app/*');
  await inTree('x').waitFor();
  assert.equal(await page.getByText('has no role').count(), 0);
  await admin.grant('late', '/team2/*');
  await hasTop(v3 ? ['/app/', '/team2/'] : ['/app', '/team2']);
  await listed(/team2/).waitFor();
}

/** @param {Actor} actor */
async function readerIsOfferedNoChange(actor) {
  const { page, v3, rows, show, sees, unfold } = actor;
  const admin = await adminOf(actor);
  await admin.addRole('reader', ['/app/*'], ['/app/y']);
  await admin.addUser('reader', ['reader']);
  await enter(actor, 'reader');
  await unfold();
  await rows.first().waitFor();
  assert.deepEqual(await page.locator('.detail').getByRole('button').allTextContents(), ['Download', 'Refresh']);
  await show('/forbidden');
  await sees('reader may not read that.');
  await sees(v3 ? 'permission denied' : 'Your roles do not allow that.');
}

/** @param {Actor} actor */
async function clusterNeedsNoSignIn(actor) {
  const { page, dialog, go, sees } = actor;
  await go('cluster');
  await page.getByText('Sign in to see the keys.').waitFor({ state: 'attached' });
  await sees('Only root may see the warnings.');
  assert.equal(await dialog.count(), 0);
  await page.getByRole('link', { name: 'Keys', exact: true }).click();
  await sees(whoAreYou);
}

/** @param {Actor} actor */
async function rightsEndDuringAnEdit(actor) {
  const { page, value, click, sees, signIn } = actor;
  const admin = await adminOf(actor);
  await admin.addRole('editor', ['/app/*'], ['/app/*']);
  await admin.addUser('editor', ['editor']);
  await enter(actor, 'editor');
  await value.fill('mine');
  await hold(page, /prevIndex=|kv\/txn/, () => click('Save'), () => admin.setPassword('editor', 'new'));
  await sees(actor.v3 ? 'Your session has ended.' : 'The server does not know you any more.');
  await signIn('editor', 'new');
  await actor.shows('mine');
  await admin.removeRole('editor');
  await value.press('Control+s');
  await sees(/your roles do not let you change this key/i); // the page may have found that out by itself
}

/** @param {Actor} actor */
async function writerCreatesAKey(actor) {
  const { v3, dialog, go, click, sees, signIn } = actor;
  const admin = await adminOf(actor);
  await admin.addRole('writer', [], ['/inbox/*']);
  await admin.addUser('writer', ['writer']);
  await go(v3 ? 'v3' : '');
  await signIn('writer', 'p');
  await click('New key');
  await dialog.getByLabel('Name').fill('/inbox/a');
  await click(/^Create$/);
  await sees(v3 ? 'Not created: the page must see that the name is free, and your roles do not let you read it.'
    : '/inbox/a was created. Your roles do not let you read it.');
}

/** @param {Actor} actor */
async function signInWhileTheMemberIsDown({ page, dialog, control, show }) {
  await show('/app/x');
  await dialog.getByLabel('Name').fill('root');
  await fetch(control + '/stop');
  await page.keyboard.press('Enter');
  assert.equal(await dialog.getByRole('alert').textContent(), 'This member does not answer.');
}

runCases([signOutFromTheOtherAPI, emptyNameEndsBothSessions, searchEndsWithTheSession, passwordOfTheOtherAPI,
  rightsArrive, readerIsOfferedNoChange, clusterNeedsNoSignIn, rightsEndDuringAnEdit, writerCreatesAKey, signInWhileTheMemberIsDown]);
