// An undo of any line of a transaction undoes all of its keys. Both APIs have passwords.
const assert = require('node:assert/strict');
const { adminOfV2, adminOfV3, asRoot } = require('./admin.js');
const { manyKeys, runCases } = require('./cases.js');
const { ask3, leave } = require('./page.js');

/** @typedef {import('./cases.js').Actor} Actor */

/** @param {Actor} actor */
const adminOf = ({ url, v3 }) => (v3 ? adminOfV3(url) : adminOfV2(url));

/** @param {Actor} actor @param {string} path @param {object} body */
const asRoot3 = async ({ url }, path, body) => (
  ask3(url, path, body, (await ask3(url, 'auth/authenticate', { name: 'root', password: 'r' })).token));

// transact writes keys as root. It removes those whose value is null.
/** @param {Actor} actor @param {Record<string, string | null>} values */
function transact(actor, values) {
  const pairs = Object.entries(values);
  const success = pairs.map(([key, value]) => (
    value === null ? { request_delete_range: { key: btoa(key) } } : { request_put: { key: btoa(key), value: btoa(value) } }));
  const ops = pairs.map(([key, value]) => (value === null ? { method: 'DELETE', key } : { method: 'PUT', key, value }));
  return actor.v3 ? asRoot3(actor, 'kv/txn', { success }) : asRoot(actor.url, 'POST', 'txn', JSON.stringify({ ops }));
}

// stored lists the keys that have a text in their paths, and such directories if they are empty.
/** @param {Actor} actor @param {string} text */
async function stored(actor, text) {
  /** @type {(node: any) => string[]} */
  const leaves = (node) => node.nodes?.flatMap(leaves) ?? [node.key];
  const keys = actor.v3
    ? (await asRoot3(actor, 'kv/range', { key: btoa('/'), range_end: btoa('0') })).kvs.map((/** @type {any} */ kv) => atob(kv.key))
    : leaves(JSON.parse(await asRoot(actor.url, 'GET', 'keys/?recursive=true&sorted=true&hidden=true&quorum=true')).node);
  return keys.filter((/** @type {string} */ key) => key.includes(text));
}

// enter opens a path on a new page, as a user.
/** @param {Actor} actor @param {string} user @param {string} path */
async function enter({ page, url, show, signIn }, user, path) {
  await leave(page, url);
  await show(path);
  await signIn(user, user === 'root' ? 'r' : 'p');
}

/** @param {Actor} actor @param {string} user @param {string} path @param {string | RegExp} line */
async function beginUndo(actor, user, path, line) {
  await enter(actor, user, path);
  await actor.unfold();
  await actor.undo(line);
}

/** @param {Actor} actor @param {string} to */
async function rename({ page, dialog, click }, to) {
  await click('Rename');
  await dialog.getByLabel('New name').fill(to);
  await dialog.getByLabel('New name').press('Enter');
  await page.waitForURL((url) => url.hash.endsWith(to));
}

// keysIn gives a value to keys from k0000 on, for transact.
/** @param {string} dir @param {number} count @param {string | null} value */
const keysIn = (dir, count, value) => Object.fromEntries(Object.keys(manyKeys(count)).map((name) => [`${dir}/${name}`, value]));

/** @param {Actor} actor @param {string} title */
const choose = ({ dialog }, title) => dialog.getByLabel(title, { exact: true }).check();

/** @param {Actor} actor */
async function addAnn(actor) {
  const admin = await adminOf(actor);
  await admin.addRole('ann', ['/r/*', '/s/*', '/t/*'], ['/r/*', '/s/*']);
  await admin.addUser('ann', ['ann']);
  await transact(actor, { '/r/keep': '1', '/s/keep': '1' });
}

/** @param {Actor} actor */
async function eachLineOfARename(actor) {
  const created = /(created|set) /;
  const rounds = [
    { user: 'root', from: '/r/1/old', to: '/r/1/new', at: '/r/1/old', line: 'removed' },
    { user: 'root', from: '/r/2/old', to: '/r/2/new', at: '/r/2/', line: 'removed' },
    { user: 'root', from: '/r/3/old', to: '/r/3/new', at: '/r/3/', line: '/r/3/new' },
    { user: 'ann', from: '/r/4/old', to: '/s/4/deep/new', at: '/s/4/deep/new', line: created },
    { user: 'ann', from: '/r/5/old', to: '/s/5/new', at: '/r/5/old', line: 'removed' },
  ];
  // In v3, only root's history has removals.
  for (const [i, { user, from, to, at, line }] of rounds.slice(0, actor.v3 ? 4 : 5).entries()) {
    await transact(actor, { [from]: 'kept' });
    await enter(actor, user, from);
    await rename(actor, to);
    await beginUndo(actor, user, at, line);
    await actor.sees('That change was part of a transaction');
    await actor.confirm(/: \d changes were made\./);
    assert.deepEqual(await stored(actor, `/${i + 1}`), [from]);
  }
}

/** @param {Actor} actor */
async function anyTransaction(actor) {
  await transact(actor, { '/r/any/changed': 'old', '/r/any/gone': 'old', '/r/any/apart': 'old' });
  await transact(actor, { '/r/any/changed': 'new', '/s/any/added': 'new', '/r/any/gone': null });
  await transact(actor, { '/r/any/apart': 'later', '/s/any/later': 'later' });
  await beginUndo(actor, 'ann', '/r/any/changed', 'new');
  await actor.previews('1 to remove', ['- /s/any/added  “new”', '~ /r/any/changed  “new” → “old”', '+ /r/any/gone  “old”']);
  await actor.confirm('Undo of /r/any/changed and 2 more: 3 changes were made.');
  assert.deepEqual(await stored(actor, '/any/'), ['/r/any/apart', '/r/any/changed', '/r/any/gone', '/s/any/later']);
  await actor.click('Take the undo back');
  await actor.confirm('3 changes were made.');
  assert.deepEqual(await stored(actor, '/any/'), ['/r/any/apart', '/r/any/changed', '/s/any/added', '/s/any/later']);
}

/** @param {Actor} actor */
async function aFailedReadIsAnError(actor) {
  const { page, dialog, previews } = actor;
  await transact(actor, { '/r/failed/old': '1' });
  await transact(actor, { '/r/failed/old': null, '/r/failed/new': '1' });
  await enter(actor, 'root', '/r/failed/new');
  await actor.sees(/^live$/);
  await actor.unfold();
  const reads = /v2\/past\/keys.*values=false.*index=|v3\/watch/;
  await page.route(reads, (route) => route.fulfill({ status: 503, json: { message: 'out of order' } }));
  await actor.undo(/created|set/);
  await dialog.getByRole('alert').getByText('out of order').waitFor();
  assert.deepEqual(await dialog.getByRole('button').allTextContents(), ['Close']);
  await page.unroute(reads);
  await previews('1 to remove', ['- /r/failed/new  “1”', '+ /r/failed/old  “1”']);
}

/** @param {Actor} actor */
async function aRenamedKeyWithATTLCountsOnce(actor) {
  await enter(actor, 'root', '/r/timed');
  await actor.click('Create it');
  await actor.dialog.getByLabel('Expires after').fill('9000');
  await actor.click(/^Create$/);
  await rename(actor, '/r/timed2');
  await beginUndo(actor, 'root', '/r/timed2', /created|set/);
  await actor.sees('Nothing would change. 1 key with a TTL or a lease is left alone.');
}

/** @param {Actor} actor */
async function aKeyThatMayOnlyBeRead(actor) {
  await transact(actor, { '/r/half': '1', '/t/half': '1' });
  await beginUndo(actor, 'ann', '/r/half', /created|set/);
  await actor.sees('You may not change /t/half.');
  await choose(actor, '/r/half');
  await actor.previews('1 to remove', ['- /r/half  “1”']);
}

/** @param {Actor} actor */
async function aKeyThatCannotBeSeen(actor) {
  for (const from of ['/secret', '/r/_hidden']) {
    await transact(actor, { [from]: '1' });
    await transact(actor, { [from]: null, '/r/seen': '1' });
    await beginUndo(actor, 'ann', '/r/seen', /created|set/);
    await actor.sees('You may not read all that this undo needs.');
    await choose(actor, '/r/seen');
    await actor.previews('1 to remove', ['- /r/seen  “1”']);
    await actor.confirm('Undo of /r/seen: 1 change was made.');
  }
}

/** @param {Actor} actor */
async function aLargeTransactionLeavesOtherKeysAlone(actor) {
  await transact(actor, { ...keysIn('/app/jobs', 200, 'job'), '/other': 'old' });
  await transact(actor, { ...keysIn('/app/jobs', 200, null), '/epoch': '2' });
  await transact(actor, { '/other': 'later', '/unrelated': 'later', '/app/jobs/later': 'later' });
  await beginUndo(actor, 'root', '/epoch', /created|set/);
  await actor.previews('to remove', ['- /epoch  “2”', ...Object.keys(keysIn('/app/jobs', 200, '')).map((key) => `+ ${key}  “job”`)]);
  await actor.confirm('Undo of /epoch and 200 more: 201 changes were made.');
}

/** @param {Actor} actor */
async function aRangeLeavesOtherKeysAlone(actor) {
  if (!actor.v3) return;
  await transact(actor, keysIn('/q', 200, 'job'));
  await asRoot3(actor, 'kv/deleterange', { key: btoa('/q/k0000'), range_end: btoa('/q/k0150') });
  await transact(actor, { '/q/k0199': 'later' });
  for (const path of ['/q/k0001', '/q/']) {
    await beginUndo(actor, 'root', path, 'removed');
    await actor.previews('to bring back', Object.keys(keysIn('/q', 150, '')).map((key) => `+ ${key}  “job”`));
  }
}

// Ann may not read the directory that has both /r and /s.
/** @param {Actor} actor */
async function aBatchTakesFewReads(actor) {
  const { page, dialog, previews } = actor;
  for (const value of ['old', 'new']) await transact(actor, { ...keysIn('/r/batch', 60, value), ...keysIn('/s/batch', 60, value) });
  await enter(actor, 'ann', '/r/batch/k0001');
  await actor.unfold();
  let reads = 0;
  await page.route(/v2\/past|v3\/kv\/range/, (route) => { reads++; return route.continue(); });
  await actor.undo('new');
  await dialog.getByText('120 to change back').waitFor();
  assert.ok(reads < 40, `the preview has taken ${reads} reads`);
  await choose(actor, '/r/batch/k0001');
  await previews('1 to change back', ['~ /r/batch/k0001  “new” → “old”']);
  await actor.confirm('Undo of /r/batch/k0001: 1 change was made.');
}

/** @param {Actor} actor */
async function aDirectoryThatIsAKeyNow(actor) {
  await transact(actor, { '/r/was/dir/a': '1' });
  await transact(actor, { '/r/was/dir/a': null, '/r/was/b': '1' });
  await adminOfV2(actor.url).remove('/r/was/dir');
  await transact(actor, { '/r/was/dir': 'later' });
  await beginUndo(actor, 'root', '/r/was/b', /created|set/);
  await actor.sees('/r/was/dir is a key now');
}

// A member of 1.15.0 ignores the parameter next.
/** @param {Actor} actor */
async function anOlderMember(actor) {
  const { page, dialog } = actor;
  await transact(actor, { '/r/older/old': '1' });
  await transact(actor, { '/r/older/old': null, '/r/older/new': '1' });
  await page.route(/&next=true/, (route) => route.continue({ url: route.request().url().replace('&next=true', '') }));
  for (const user of ['root', 'ann']) {
    await beginUndo(actor, user, '/r/older/new', /created|set/);
    assert.match(await dialog.getByRole('alert').innerText(), /^This member does not list the keys of that transaction\./);
  }
}

runCases([
  addAnn, eachLineOfARename, anyTransaction, aFailedReadIsAnError, aRenamedKeyWithATTLCountsOnce, aKeyThatMayOnlyBeRead,
  aLargeTransactionLeavesOtherKeysAlone, aRangeLeavesOtherKeysAlone, aBatchTakesFewReads,
], [aKeyThatCannotBeSeen, aDirectoryThatIsAKeyNow, anOlderMember]);
