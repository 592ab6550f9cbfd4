// Somebody undoes changes of v3 keys, of a shared directory, and of more keys than the page takes.
// The argument is the path of the program.
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const { ask3, get, get3, journey, put, put3 } = require('./page.js');
const { remove, userOf } = require('./past.js');

/** @typedef {ReturnType<typeof userOf>} User */

/** @param {string} prefix ends with a slash */
const below = (prefix) => ({ key: btoa(prefix), range_end: btoa(prefix.slice(0, -1) + '0') });

/** @param {User} user */
async function removedRange({ url, dialog, rows, click, sees, open, undo, previews, confirm }) {
  await ask3(url, 'lease/grant', { TTL: 3600, ID: 7 });
  await put3(url, '/app/lock', 'me', 7);
  for (const key of ['/app/a', '/app/b', '/app/\x00\xff', '/app/held', '/apple', 'no slash']) await put3(url, key, 'old');
  await put3(url, '/app/empty', '');
  await ask3(url, 'kv/deleterange', below('/app/'));
  await put3(url, '/app/held', 'me', 7);
  for (const key of ['/app/b', '/app/new', '/app/newer', '/apple']) await put3(url, key, 'new');

  await open('v3=/*');
  await rows.first().waitFor();
  assert.equal(await rows.filter({ hasText: 'no slash' }).count(), 0);
  await open('v3=/app/*');
  await undo('removed 6 keys /app/*');
  await previews('2 to remove (-), 1 to change back (~), 3 to bring back (+). 2 keys with a TTL or a lease', [
    '- /app/new  “new”', '- /app/newer  “new”', '+ /app/\\x00\\xff  “old”', '+ /app/a  “old”',
    '~ /app/b  “new” → “old”', '+ /app/empty  “”']);
  for (const key of ['/app/a', '/app/b', '/app/newer']) await put3(url, key, 'late');
  await confirm('3 of 6 changes were made. Changed since the preview, and so left alone: /app/a, /app/newer, /app/b.');
  /** @type {{kvs: {key: string, value?: string}[]}} */
  const { kvs } = await ask3(url, 'kv/range', { key: btoa('/app'), range_end: btoa('/apq') });
  assert.deepEqual(kvs.map((kv) => `${atob(kv.key)}=${atob(kv.value ?? '')}`), [
    '/app/\x00\xff=old', '/app/a=late', '/app/b=late', '/app/empty=', '/app/held=me', '/app/newer=late', '/apple=new']);

  // One key, and one whose past was compacted.
  await open('v3=/apple');
  await undo('set');
  await previews('1 to change back', ['~ /apple  “new” → “old”']);
  await confirm('1 change was made.');
  const { header } = await put3(url, '/last', '1');
  await ask3(url, 'kv/compaction', { revision: header.revision });
  await click('Take the undo back');
  await sees(/No state that old is kept: revision \d+ has been compacted/);
  assert.deepEqual(await dialog.getByRole('button').allTextContents(), ['Close']);
}

// Each API leaves alone what expires by the other's clock.
/** @param {User} user */
async function shared({ url, dialog, open, undo, previews, confirm }) {
  await put(url, '/s/in/plain', { value: '1' });
  assert.ok((await fetch(url + '/v2/shares/s', { method: 'PUT' })).ok);
  for (const hash of ['v3=/s/in/*', '/s/in']) {
    await put(url, '/s/in/ttl', { value: '1', ttl: '3600' });
    await put3(url, '/s/in/lease', '1', 7);
    await (hash.startsWith('v3') ? remove(url, '/s/in') : ask3(url, 'kv/deleterange', below('/s/in/')));
    await open(hash);
    await undo('removed');
    // v2 has a line for each key of the range, and they go back together.
    if (hash === '/s/in') await dialog.getByLabel(hash, { exact: true }).check();
    await previews('1 to bring back (+). 2 keys with a TTL or a lease', ['+ /s/in/plain  “1”']);
    await confirm('1 change was made.');
    assert.deepEqual([(await get(url, '/s/in/plain')).value, (await get3(url, '/s/in/plain')).text], ['1', '1']);
  }
}

// v2 has no state in the middle of a transaction, but each of its lines has a value.
/** @param {User} user */
async function valuesOfATransaction({ page, url, rows, open }) {
  await page.route(/waitTimeout=0/, (route) => route.fulfill({ body: '' })); // as if the events were forgotten
  for (const value of ['one', 'two']) {
    const success = ['a', 'b', 'c'].map((name) => ({ request_put: { key: btoa('/s/txn/' + name), value: btoa(value) } }));
    await ask3(url, 'kv/txn', { success });
  }
  for (const hash of ['/s/txn/b', 'v3=/s/txn/b']) {
    await open(hash);
    await rows.first().getByText('onetwo').waitFor();
    await rows.nth(1).getByText('one', { exact: true }).waitFor();
  }
  await page.unrouteAll();
}

// A share copies keys from the other API, where an undo to before it must not remove them.
/** @param {User} user */
async function sharedLater({ url, dialog, open, undo, previews, confirm }) {
  await put3(url, '/later/of3', '1');
  await put(url, '/later/of2', { value: '1' });
  await remove(url, '/later');
  assert.ok((await fetch(url + '/v2/shares/later', { method: 'PUT' })).ok);
  await open('/later');
  await undo('removed');
  await previews('1 to bring back (+).', ['+ /later/of2  “1”']);
  assert.match(await dialog.textContent() ?? '', /Not removed: 1 key that a later share/);
  await confirm('1 change was made.');
  assert.equal((await get3(url, '/later/of3')).text, '1');
}

// The page's command, pasted into a shell, does what the page would not.
/** @param {User} user @param {string} program */
async function tooLarge({ url, dialog, sees, open, undo }, program) {
  const dir = "-it's $(exit 9) `exit 9`\n\\\xff/";
  for (let first = 0; first <= 10000; first += 100) {
    const success = Array.from({ length: 100 }, (_, i) => ({ request_put: { key: btoa(dir + (first + i)) } }));
    await ask3(url, 'kv/txn', { success });
  }
  await ask3(url, 'kv/deleterange', below(dir));
  await open(`v3=${dir.replace(/\W/gs, (c) => '%' + c.charCodeAt(0).toString(16).padStart(2, '0'))}*`);
  await undo('removed 10100 keys');
  await sees('The page undoes up to 10,000 keys and 32 MiB, and this is more.');
  const command = await dialog.getByRole('group', { name: 'Command' }).textContent();
  assert.match(command ?? '', /^[ -~]+$/);
  execFileSync('bash', ['-c', `pando() { "$0" "$1" --yes "\${@:2}"; }; ${command}`, program], { stdio: 'pipe' });
  assert.equal((await ask3(url, 'kv/range', { ...below(dir), count_only: true })).count, '10100');
}

journey({}, async (page, url, program) => {
  for (const part of [removedRange, shared, valuesOfATransaction, sharedLater, tooLarge]) await part(userOf(page, url), program);
});
