// Somebody copies, exports and imports directories of both APIs while other clients write.
const assert = require('node:assert/strict');
const { ask3, downloaded, get, get3, hold, journey, leave, put, put3 } = require('./page.js');

function userOf(page, url) {
  const click = (name) => page.getByRole('button', { name }).click();
  const sees = (text) => page.getByText(text).waitFor();
  const preview = () => click('Show what would change');
  async function open(hash) {
    await leave(page, url);
    await page.goto(`${url}/ui/#${hash}`);
  }
  async function copy(to) {
    await click('Copy');
    await page.getByLabel('To', { exact: true }).fill(to);
    await preview();
  }
  async function upload(text) {
    await click('Import');
    const file = { name: 'keys.json', mimeType: 'application/json', buffer: Buffer.from(text) };
    await page.getByLabel('File', { exact: true }).setInputFiles(file);
    await preview();
  }
  async function write(count) {
    await click(`Write ${count} key`);
    await sees(new RegExp(`^${count} keys? (was|were) written`));
    await page.locator('button:focus', { hasText: /Copy|Import/ }).waitFor();
  }
  async function tries(text, answer) {
    await upload(text);
    await sees(answer);
    await click('Cancel');
  }
  return { page, url, click, sees, preview, open, copy, upload, write, tries };
}

async function v3BytesAndLeases({ page, url, sees, open, upload, write, tries }) {
  const lease = '9007199254740993'; // a JavaScript number cannot hold it
  await ask3(url, 'lease/grant', { TTL: 600, ID: lease });
  await put3(url, '/from/in/\x00\xff', '\x00\xfe', lease);
  await put3(url, '/from/in/digits', atob('1234'));
  await put3(url, '/from/in/empty', '');
  await put3(url, '/to/in/empty', 'old', lease);
  await open('v3=/from/*');
  const file = await downloaded(page, 'Export');
  assert.ok(file.includes(`"lease":${lease}`) && file.includes('"value":"1234"'), `${file}`);
  await open('v3=/to/*');
  await upload(file);
  await sees('~ /to/in/empty + /to/in/\\x00\\xff + /to/in/digits');
  await sees('The source has 1 key with a lease');
  await write(3);
  const [added, replaced] = [await get3(url, '/to/in/\x00\xff'), await get3(url, '/to/in/empty')];
  assert.deepEqual([added.text, added.lease], ['\x00\xfe', undefined]);
  assert.deepEqual([replaced.text, replaced.lease], ['', lease]);

  const etcdctl = { ...JSON.parse(file), prefix: undefined };
  await tries(JSON.stringify(etcdctl), '+ /to/digits');
  await tries(JSON.stringify({ ...etcdctl, kvs: [{ key: '?', value: '' }] }), 'Entry 1 of kvs needs a key');
  await tries('{"db": {"größe": 1}}', '+ /to/db/größe');
  await tries(JSON.stringify({ kvs: etcdctl.kvs, more: true }), 'only a part of the keys');
  await tries(JSON.stringify(etcdctl.kvs), 'Import the whole answer.');
  await tries('{"kvs":[{"key":"L2E="}]}', 'No key in this file has a value');
  await tries('{"error":"no","code":3,"message":"no"}', 'an error of the server');
  await tries('a: 1', 'This is not JSON');
  await upload(JSON.stringify({ a: 'a'.repeat(150000), b: 'b'.repeat(150000) }));
  await write(2);
  await open('v3=*');
  await tries(file, 'Nothing would change.');
  await open('/');
  await tries(file, 'This file has v3 keys.');
}

async function v3ManyKeys({ page, url, click, sees, open, copy, write }) {
  // A write between two pages is not in the export.
  await open('v3=/large/*');
  await page.route('**/kv/range', async (route) => {
    const { revision, keys_only: listing } = route.request().postDataJSON();
    if (revision && !listing) await put3(url, '/large/key01199', 'late');
    await route.continue();
  });
  const { kvs, count } = JSON.parse(await downloaded(page, 'Export'));
  await page.unrouteAll({ behavior: 'wait' });
  assert.deepEqual([kvs.length, count, atob(kvs.at(-1).value)], [1200, 1200, '01199']);

  await copy('/large/inner');
  await sees('cannot be copied into itself');
  await click('Cancel');
  await put3(url, '/copy/key01199', 'old');
  await copy('/copy');
  await sees(/^~ \/copy\/key01199\s.*\+ 199 more$/s);
  await write(1200);
  assert.equal((await get3(url, '/copy/key01199')).text, 'late');
}

// A key that was created or changed after the preview keeps its value.
async function stalePreview({ page, click, sees, preview, open, copy, write }, hash, set, read) {
  await set('/mine/a', 'mine');
  await open(hash);
  await copy('/theirs');
  for (const sign of '+~') {
    await sees(`${sign} /theirs/a`);
    assert.equal(await page.getByRole('alert').count(), 0);
    await set('/theirs/a', sign);
    await click('Write 1 key');
    await sees('/theirs/a is not as the preview found it. 0 keys were written.');
    assert.equal(await read('/theirs/a'), sign);
    await preview();
  }
  await write(1);
  assert.equal(await read('/theirs/a'), 'mine');
}

async function v2Keys({ page, url, click, sees, open, copy, write, tries }) {
  await put(url, '/app/_lock', { value: 'hidden' });
  await put(url, '/app/brief', { dir: true, ttl: 600 });
  await put(url, '/app/brief/a', { value: '1' });
  await open('/app');
  assert.ok((await downloaded(page, 'Export')).includes('/app/_lock'));
  await tries('{"../outside": 1}', 'a name cannot be . or ..');
  await tries(await (await fetch(`${url}/v2/keys/app/brief?values=false`)).text(), 'No key in this file');
  await tries('{"brief": 1}', '/app/brief is a directory');

  // Cancel stops the writes, and another copy does the rest.
  await copy('/next');
  await hold(page, '**/next/_lock?*', () => click('Write 3 keys'), async () => {
    await click('Cancel');
    await page.locator('dialog').waitFor({ state: 'detached' });
  });
  await sees('Cancelled. 1 key was written.');
  await copy('/next');
  await write(2);
  assert.ok((await get(url, '/next/brief')).ttl > 0);
}

journey({}, async (page, url) => {
  const user = userOf(page, url);
  await v3BytesAndLeases(user);
  await v3ManyKeys(user);
  await stalePreview(user, 'v3=/mine/*',
    (key, value) => put3(url, key, value), async (key) => (await get3(url, key)).text);
  await stalePreview(user, '/mine',
    (key, value) => put(url, key, { value }), async (key) => (await get(url, key)).value);
  await v2Keys(user);
});
