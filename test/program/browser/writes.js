// Renames, TTLs, and writes that get no answer. The argument is the API, "v2" or "v3". The directory
// /both is shared.
const assert = require('node:assert/strict');
const { ask3, get, get3, journey, leave, put, put3 } = require('./page.js');
const { userOf } = require('./past.js');

/** @typedef {ReturnType<typeof userOf>} User */
/** @typedef {import('playwright-core').Route} Route */

const [url, version] = process.argv.slice(2);
const v3 = version === 'v3';
const [home, star] = v3 ? ['v3=', '/*'] : ['', ''];

/** @param {string} key @param {string} value one character for each byte */
async function write(key, value, ttl = 0, inV3 = v3) {
  if (inV3) return put3(url, key, value, ttl && (await ask3(url, 'lease/grant', { TTL: ttl })).ID);
  return put(url, `${key}?value=${escape(value)}`, ttl ? { ttl: String(ttl) } : {});
}

/** @param {string} key */
async function read(key) {
  const node = await (v3 ? get3(url, key) : get(url, key, '?encoding=base64'));
  if (!node) return undefined;
  const ttl = node.lease ? (await ask3(url, 'lease/timetolive', { ID: node.lease })).TTL : node.ttl;
  return { text: node.text ?? (node.value64 ? atob(node.value64) : node.value), ttl: Number(ttl ?? 0), lease: node.lease };
}

// nextWrite decides what becomes of the page's next write of a key.
/** @type {((route: Route) => Promise<void>) | null} */
let nextWrite = null;

/** @param {Route} route */
function intercept(route) {
  const request = route.request();
  const writes = v3 ? /request_(put|delete)/.test(request.postData() ?? '') : request.method() !== 'GET';
  const handle = writes && nextWrite;
  if (!handle) return route.continue();
  nextWrite = null;
  return handle(route);
}

/** @param {Route} route */
const loseAnswer = (route) => route.fetch().then(() => route.abort());
/** @param {Route} route */
const sendTwice = (route) => route.fetch().then(() => route.continue());

/** @param {User} user @param {string} label @param {string} text */
async function enter({ dialog }, label, text) {
  await dialog.getByLabel(label, { exact: true }).fill(text);
  await dialog.getByLabel(label, { exact: true }).press('Enter');
}

/** @param {User} user */
async function renaming(user) {
  const { page, click, sees, go } = user;
  await write('/taken', 'other');
  await write('/old', 'first');
  await go(home + '/old');
  await click('Rename');
  await enter(user, 'New name', '/taken');
  await sees('Not renamed: that name exists already.');
  assert.deepEqual([(await read('/old'))?.text, (await read('/taken'))?.text], ['first', 'other']);

  nextWrite = (route) => write('/old', '\0\xff', 9000).then(() => route.continue());
  await enter(user, 'New name', '/new');
  await sees('Not renamed: somebody has changed it meanwhile.');
  assert.equal(await read('/new'), undefined);

  const before = await read('/old');
  await enter(user, 'New name', '/new');
  await page.waitForURL(/\/new$/);
  const after = await read('/new');
  assert.deepEqual([after?.text, after?.lease, await read('/old')], ['\0\xff', before?.lease, undefined]);
  assert.ok(after && after.ttl > 8000 && after.ttl <= 9000);
}

/** @param {User} user */
async function renamingShared(user) {
  const { page, click, sees, go } = user;
  await write('/both/lock', 'me', 9000, !v3);
  await go(home + '/both/lock');
  await click('Rename');
  await enter(user, 'New name', '/both/moved');
  await sees('expires through the other API');
  await write('/both/lock', '', 0, !v3);
  await enter(user, 'New name', '/both/moved');
  await page.waitForURL(/moved$/);
}

/** @param {User} user */
async function changingTTL(user) {
  const { click, sees, go } = user;
  await write('/timed', 'up', 600);
  await go(home + '/timed');
  await click('Set TTL');
  await enter(user, 'Expires after', '9000');
  await sees('The TTL was changed.');
  await sees('expires in 2 h');
  await click('Set TTL');
  await enter(user, 'Expires after', '');
  await sees('The key has no TTL now.');
  assert.deepEqual(await read('/timed'), { text: 'up', ttl: 0, lease: undefined });

  await click('Set TTL');
  nextWrite = sendTwice;
  await enter(user, 'Expires after', '9000');
  await sees('changed it meanwhile');
  assert.equal((await read('/timed'))?.text, 'up');
}

/** @param {User} user */
async function lateSave({ page, value, click, sees, go }) {
  for (const key of ['/late', '/_hidden']) {
    await write(key, 'old');
    await leave(page, url);
    await go(home + key);
    await value.fill('mine');
    nextWrite = (route) => route.fulfill({ status: 504, body: '<html>Gateway Time-out</html>' });
    await click('Save');
    await sees('Perhaps saved: the outcome is unknown (the server answered with 504).');
    await write(key, 'mine');
    await sees(/^Saved\.$/);
  }
  await value.fill('twice');
  nextWrite = sendTwice;
  await click('Save');
  await sees(/^Saved\.$/);
}

/** @param {User} user */
async function lostAnswers(user) {
  const { page, dialog, click, sees, go, open, undo, confirm } = user;
  /** @param {string} place @param {string} button @param {Record<string, string>} fields */
  async function submit(place, button, fields) {
    await leave(page, url);
    await go(home + place);
    await click(button);
    for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label).fill(text);
    if (fields['Number of keys']) await sees('This removes');
    nextWrite = loseAnswer;
    await dialog.locator('.primary').press('Enter');
  }
  await submit('/lost/a', 'Create it', { 'Expires after': '9000' });
  await sees('Perhaps created');
  assert.ok(await read('/lost/a'));
  await submit('/lost/a', 'Set TTL', { 'Expires after': '' });
  await sees('Perhaps changed');
  await submit('/lost/a', 'Rename', { 'New name': '/lost/b' });
  await sees('Perhaps renamed');
  await submit('/lost' + star, 'Copy', {});
  await click('Write 1 key');
  await sees('Stopped: the outcome is unknown (no answer). 0 keys were written, and perhaps more.');
  await submit('/lost-copy' + star, 'Remove', { 'Number of keys': '1' });
  await sees('Perhaps removed');
  await submit('/lost/b', 'Remove', {});
  await sees('Perhaps removed');
  await open(home + '/lost/b');
  await undo('removed');
  nextWrite = loseAnswer;
  await confirm(/the outcome is unknown.*and perhaps more/);
}

journey({}, async (page) => {
  await page.route(/\/txn|\/v2\/keys(?!.*wait=)/, intercept);
  for (const part of [renaming, renamingShared, changingTTL, lateSave, lostAnswers]) {
    await leave(page, url);
    await part(userOf(page, url));
  }
});
