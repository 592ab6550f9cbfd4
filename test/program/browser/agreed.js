// The page writes only what the user has agreed to, and where. The directory /both is shared.
const assert = require('node:assert/strict');
const { manyKeys, runCases } = require('./cases.js');
const { ask3, get, holdResponse, put, put3, scene } = require('./page.js');

/** @typedef {import('./cases.js').Actor} Actor */

// The second click lands on the button that writes, wherever the preview has put that.
/** @param {Actor} actor */
async function doubleClick({ page, dialog, other, show, click, sees }) {
  await other.write('/src/k0', 'new');
  await other.write('/dst/k0', 'precious');
  await show('/src/');
  await click('Copy');
  await dialog.getByLabel('To', { exact: true }).fill('/dst');
  await dialog.getByRole('button', { name: 'Show what would change' }).click();
  const write = dialog.getByRole('button', { name: 'Write 1 key' });
  await write.hover();
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  assert.deepEqual(await write.evaluateAll((all) => all.map((button) => button.ariaDisabled)), ['false']);
  assert.equal(await other.read('/dst/k0'), 'precious');
  await write.click();
  await sees('1 key was written.');
}

/** @param {Actor} actor */
async function enterIsHeld({ page, dialog, other, show }) {
  await other.write('/held', 'precious');
  await show('/held');
  await page.getByRole('button', { name: 'Remove' }).focus();
  await page.keyboard.down('Enter');
  await dialog.locator('.primary:focus').waitFor();
  await page.keyboard.down('Enter');
  await page.keyboard.up('Enter');
  assert.deepEqual(await dialog.locator('.primary').evaluateAll((all) => all.map((button) => button.ariaDisabled)), ['false']);
  assert.equal(await other.read('/held'), 'precious');
}

/** @param {Actor} actor */
async function dotsInAName({ dialog, other, show, click, sees }) {
  await show('/');
  await click('New key');
  for (const name of ['/a/../dots', '/../../v2/raw/zz']) {
    await dialog.getByLabel('Name').fill(name);
    await click('Create');
    await sees(`${name}: a name cannot be . or ..`);
  }
  assert.deepEqual([await other.read('/dots'), await other.read('/zz')], [undefined, undefined]);
  await click('Cancel');
}

/** @param {Actor} actor */
async function dotsInAnAddress({ other, show, sees }) {
  await other.write('/target', '1');
  await show('/a/../target');
  await sees('a name cannot be . or ..');
}

const writes = /\/k0000\?prevExist|kv\/txn/;

/** @param {Actor} actor */
async function backDuringAnImport({ page, dialog, other, show, click, preview, shows, listed }) {
  await other.write('/back/old', '1');
  await show('/back/old');
  await shows('1');
  await show('/back/');
  await listed('old 1').waitFor();
  await preview(manyKeys(400));
  const alert = page.waitForEvent('dialog');
  await holdResponse(page, writes, () => click('Write 400 keys'), async () => {
    await page.goBack();
    await dialog.waitFor({ state: 'detached' });
  });
  const message = (await alert).message();
  assert.match(message, new RegExp(`Cancelled. ${await other.count('/back') - 1} keys? (was|were) written`));
}

/** @param {Actor} actor */
async function reloadDuringAnImport({ page, other, show, click, preview, listed }) {
  await other.write('/reload/old', '1');
  await show('/reload/');
  await listed('old 1').waitFor();
  await preview(manyKeys(400));
  await page.route(writes, () => {});
  await Promise.all([page.waitForRequest(writes), click('Write 400 keys')]);
  const [question] = await Promise.all([page.waitForEvent('dialog'), page.reload()]);
  assert.equal(question.type(), 'beforeunload');
}

/** @param {Actor} actor */
async function previewNamesTTLs({ page, url, show, sees, preview }) {
  await put(url, '/timed/a', { value: 'old', ttl: '9000' });
  await put(url, '/timed/d', { dir: 'true', ttl: '9000' });
  await show('/timed/');
  await preview([{ key: 'a', value: 'new' }, { key: 'b', value: 'new', ttl: 60 }, { key: 'd/c', value: 'new' }]);
  await sees('~ /timed/a (loses its TTL) + /timed/b (expires in 1 min) + /timed/d/c (expires with its directory)');
  await scene(page, 'import-ttls');
}

// The preview lists only the first 1,000 new keys.
/** @param {Actor} actor */
async function previewCountsUnlistedTTLs({ show, sees, preview }) {
  await show('/');
  const entries = Object.keys(manyKeys(1002)).map((key) => ({ key, value: 'x' }));
  await preview([...entries, { key: 'last', value: 'x', ttl: 60 }]);
  await sees('+ 3 more (1 of them will expire)');
}

// v3 has these obstacles only in a shared directory.
/** @param {Actor} actor */
async function previewNamesObstacles({ other, v3, show, click, sees, preview }) {
  const dir = v3 ? '/both/tree' : '/tree';
  await other.write(dir + '/json', '1');
  await other.write(dir + '/sub/k', '1');
  await show(dir + '/');
  /** @type {[object, RegExp][]} */
  const files = [
    [{ aaa: '1', json: { x: '1' }, zzz: '2' }, /tree\/json is a key with a value/],
    [{ sub: '1' }, /tree\/sub (is a directory|cannot be both)/],
    v3 ? [[{ key: 'binary', value64: '/w==' }], /needs a clean path and a value in UTF-8/] : [{ json: {} }, /json is a key with/],
  ];
  for (const [json, obstacle] of files) {
    await preview(json);
    await sees(obstacle);
    await click('Cancel');
  }
}

// The other API has given a shared key its TTL or lease.
/** @param {Actor} actor */
async function sharedKeyExpires({ url, dialog, other, v3, show, click, sees, preview }) {
  if (v3) await put(url, '/both/locks/a', { value: 'old', ttl: '9000' });
  else await put3(url, '/both/locks/a', 'old', (await ask3(url, 'lease/grant', { TTL: 9000 })).ID);
  await show('/both/locks/a');
  await click('Remove');
  await dialog.getByText('This key expires, so an undo does not bring it back.').waitFor();
  await click('Cancel');
  await show('/both/locks/');
  await preview({ a: 'new' });
  await sees('~ /both/locks/a (loses the TTL or lease that it has in the other API)');
  await click('Write 1 key');
  await sees('1 key was written.');
  const { kvs: [{ lease }] } = await ask3(url, 'kv/range', { key: btoa('/both/locks/a') });
  assert.deepEqual([await other.read('/both/locks/a'), (await get(url, '/both/locks/a')).ttl, lease], ['new', undefined, undefined]);
}

/** @param {Actor} actor */
async function earlierValueOverUnsavedText({ dialog, rows, other, show, shows, value, unfold }) {
  await other.write('/versions', 'first');
  await other.write('/versions', 'second');
  await show('/versions');
  await value.fill('unsaved');
  await unfold();
  await rows.last().scrollIntoViewIfNeeded();
  for (const [answer, text] of [['Cancel', 'unsaved'], ['Replace', 'first']]) {
    await rows.last().getByRole('button', { name: 'Edit this one' }).press('Enter');
    await dialog.getByRole('button', { name: answer }).press('Enter');
    await shows(text);
  }
}

runCases([doubleClick, enterIsHeld, backDuringAnImport, reloadDuringAnImport, previewNamesObstacles, sharedKeyExpires,
  earlierValueOverUnsavedText], [dotsInAName, dotsInAnAddress, previewNamesTTLs, previewCountsUnlistedTTLs]);
