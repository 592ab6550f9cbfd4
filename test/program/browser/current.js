// The tree and the views become right again after late responses, failed reads and missed events.
const { holdResponse, intercept, journey, leave, put } = require('./page.js');
const { userOf } = require('./past.js');

/** @typedef {ReturnType<typeof userOf>} User */

const watch = /wait=true.*heartbeat/;
const historyCleared = { status: 400, json: { errorCode: 401 } };
let markers = 0;

/** @param {User} user @param {string} key */
const write = ({ url }, key) => put(url, key, { value: 'x' });

/** @param {User} user @param {string} name with the count of a directory */
const inTree = ({ page }, name) => page.getByRole('treeitem', { name, exact: true }).waitFor();

// allEvents waits until the page has applied all earlier events.
/** @param {User} user */
async function allEvents(user) {
  const marker = String(++markers);
  await write(user, '/' + marker);
  await inTree(user, marker);
}

// openWithoutEvents loads the page anew, and returns the request of its watch.
/** @param {User} user @param {string} place */
async function openWithoutEvents({ page, url, go }, place) {
  await leave(page, url);
  return intercept(page, watch, () => go(place));
}

/** @param {User} user */
async function eventOvertakesListing(user) {
  await write(user, '/a/old');
  await allEvents(user);
  await holdResponse(user.page, /keys\/a\/\?.*excerpt/, () => user.go('/a'), async () => {
    await write(user, '/a/new');
    await allEvents(user);
  });
  await user.listed('new x').waitFor();
}

/** @param {User} user */
async function readFails(user) {
  await write(user, '/b');
  await allEvents(user);
  const read = await intercept(user.page, /keys\/b\?encoding/, () => user.go('/b'));
  await read.abort();
  await user.value.waitFor();
}

// The count of a closed directory already includes the key whose event comes later.
/** @param {User} user */
async function readOvertakesEvent(user) {
  await write(user, '/c/closed/old');
  const events = await openWithoutEvents(user, '/b');
  await write(user, '/c/closed/new');
  await user.go('/c');
  await inTree(user, 'closed 2');
  await events.continue();
  await allEvents(user);
  await inTree(user, 'closed 2');
}

// After a restart, the server has no events for the page. The watch also begins anew, and a read fails.
/** @param {User} user */
async function eventsAreMissed(user) {
  const { page, go, listed } = user;
  const events = await openWithoutEvents(user, '/b');
  await go('/a');
  await listed('old x').waitFor();
  await inTree(user, 'old');
  await write(user, '/a/missed');
  const reload = await intercept(page, /keys\/\?limit=1000/, () => events.fulfill(historyCleared));
  await page.evaluate(() => document.dispatchEvent(new Event('visibilitychange')));
  await reload.abort();
  await inTree(user, 'missed');
  await listed('missed x').waitFor();
}

/** @param {User} user */
async function responseIsOlderThanRestart(user) {
  const events = await openWithoutEvents(user, '/b');
  await holdResponse(user.page, /keys\/a\/\?limit=1000/, () => user.go('/a'), async () => {
    await write(user, '/a/later');
    await events.fulfill(historyCleared);
    await user.sees(/^live$/);
  });
  await inTree(user, 'later');
}

journey({}, async (page, url) => {
  const user = userOf(page, url);
  await page.route('**/unused', () => {}); // Playwright releases all held requests when its last route ends
  await user.sees(/^live$/);
  for (const mishap of [eventOvertakesListing, readFails, readOvertakesEvent, eventsAreMissed, responseIsOlderThanRestart]) {
    await mishap(user);
  }
});
