// What an operator does on most days, in a cluster whose events are long forgotten. The argument is
// the API, "v2" or "v3".
const assert = require('node:assert/strict');
const { ask3, get, get3, journey, leave, put, put3 } = require('./page.js');
const { fits, remove, userOf } = require('./past.js');
const { myapp, patroni, plant, times } = require('./sample.js');

/** @typedef {ReturnType<typeof userOf>} User */

const [url, version] = process.argv.slice(2);
const v3 = version === 'v3';
const config = '/service/shop/config';
/** @param {string} name */
const key = (name) => (v3 ? 'v3=' + name : name);
/** @param {string} name */
const dir = (name) => (v3 ? `v3=${name}/*` : name);
/** @param {string} name @param {string} value */
const write = (name, value, inV3 = v3) => (inV3 ? put3(url, name, value) : put(url, name, { value }));
/** @param {string} name */
const read = async (name) => (v3 ? (await get3(url, name))?.text : (await get(url, name))?.value);
/** @param {string} name */
const drop = (name) => (v3 ? ask3(url, 'kv/deleterange', { key: btoa(name) }) : remove(url, name));

/** @param {User} user */
async function listing({ go, listed }) {
  await go(dir('/myapp'));
  for (const [name, value] of Object.entries(myapp)) await listed(`${name} ${value.replace('\n', ' ↵ ')}`).waitFor();
  await write('/myapp/log_level', 'debug');
  await listed('log_level debug').waitFor();
  assert.equal(await listed(/info/).count(), 0);
  const { ID } = await ask3(url, 'lease/grant', { TTL: 3000 });
  await (v3 ? put3(url, '/myapp/lock', 'me', ID) : put(url, '/myapp/lock', { value: 'me', ttl: '3000' }));
  const first = await listed(/^lock me 4\d min/).textContent() ?? '';
  await listed(/^lock me/).filter({ hasNotText: first }).waitFor();
  await drop('/myapp/lock');
  await listed(/^lock/).waitFor({ state: 'detached' });
}

// A renewal makes no event. The page's clock is set forward instead of waiting for its next look.
/** @param {User} user */
async function renewal({ page, go, listed }) {
  if (v3) return;
  await put(url, '/renewed/web', { value: 'up', ttl: '600' });
  await go('/renewed');
  await listed(/^web up \d+ min/).waitFor();
  await put(url, '/renewed/web', { refresh: 'true', ttl: '9000' });
  await page.evaluate(() => {
    const clock = performance.now.bind(performance);
    performance.now = () => clock() + 60000;
  });
  await listed(/^web up 2 h/).waitFor();
}

/** @param {User} user */
async function pages({ click, go, listed }) {
  await times(100, (i) => write(`/paged/${100 + i}${i === 50 ? '/below' : ''}`, 'v' + i));
  await write('/paged/last', '');
  await go(dir('/paged'));
  for (const [first, last] of [['100 v0', '149 v49'], [/^150\/ 1 /, '199 v99']]) {
    for (const row of [first, last]) await listed(row).waitFor();
    assert.equal(await listed(/^\d/).count(), 50);
    await click('Next');
  }
  await listed('last empty').waitFor();
  await click('Previous');
  await write('/paged/160', 'new');
  await listed('160 new').waitFor();
}

/** @param {User} user */
async function finding({ page, sees, go, find }) {
  /** @param {string[]} wanted */
  async function hits(...wanted) {
    await page.getByRole('listitem').getByRole('link', { name: wanted.at(-1), exact: true }).first().waitFor();
    assert.deepEqual(await page.getByRole('list').first().getByRole('link').allTextContents(), wanted);
  }
  await write('/only/over/there', 'far away', !v3);
  await write('/deep', `${'x'.repeat(5000)} Needle ${'y'.repeat(5000)}`);
  await go(dir('/myapp'));
  await find('DataBase/url');
  await hits('/myapp/database/url');
  await find('myapp/up');
  await hits(...v3 ? [] : ['/myapp/upstream/'], '/myapp/upstream/app1', '/myapp/upstream/app2');
  await find('/database/pool');
  await hits('/myapp/database/pool');
  for (const [text, name] of [['10.0.1.10', '/myapp/upstream/app1'], ['needle', '/deep']]) {
    await find(text);
    await hits(name);
    await sees('No name has that text');
    assert.equal(await page.getByLabel('Find a key').inputValue(), text);
    await page.locator('mark', { hasText: text }).first().waitFor();
  }
  for (const text of ['there', '/only/over/there']) {
    await find(text);
    await page.getByRole('heading', { name: text === 'there' ? 'Keys with “there' : 'over' }).waitFor();
    await sees(`The ${v3 ? 'v2' : 'v3'} API has 1 key`);
    await hits('/only/over/there');
  }
  await page.getByRole('listitem').getByRole('link').click();
  await page.waitForFunction(() => document.querySelector('textarea')?.value === 'far away');
}

/** @param {User} user */
async function history({ page, dialog, rows, value, click, sees, open, undo, confirm }) {
  await open(key(config));
  await rows.first().filter({ hasText: /\d:\d\d.*not signed in.*"max_connections":100200,/ }).waitFor();
  await rows.last().getByRole('button', { name: 'Whole value' }).press('Enter');
  await sees('"max_connections": 100');
  await rows.last().getByRole('button', { name: 'Edit this one' }).click();
  assert.equal(await value.inputValue(), patroni(100));
  await value.fill(patroni(20, 60));
  await click('Save');
  await rows.first().locator('ins', { hasText: '60' }).waitFor();
  await undo('');
  await dialog.getByText('"max_connections":20,').waitFor();
  assert.deepEqual(await dialog.locator('del, ins').allTextContents(), ['60', '20', '30', '200']);
  await page.setViewportSize({ width: 375, height: 700 });
  await fits(dialog.getByRole('group', { name: 'Changes' }));
  await confirm('1 change was made.');
  assert.equal(await read(config), patroni(200));
}

/** @param {User} user */
async function readingJSON({ page, value, click, sees, go }) {
  await page.setViewportSize({ width: 375, height: 700 });
  await go(key(config));
  await sees(/^JSON$/);
  assert.ok(await value.evaluate((e) => e.scrollWidth <= e.clientWidth && e.scrollHeight <= e.clientHeight), 'a part is cut off');
  await click('Format');
  await write(config, patroni(300));
  await sees('"max_connections": 300');
  assert.equal(await page.getByRole('alert').count(), 0);
  await click('As stored');
  assert.equal(await value.inputValue(), patroni(300));

  // Indented, two changes of the one line are in different lines.
  await click('Format');
  await value.fill((await value.inputValue()).replace('300', '400'));
  await write(config, patroni(300, 45));
  await click('Take both');
  assert.equal(await value.inputValue(), JSON.stringify(JSON.parse(patroni(400, 45)), null, 2));
  await click('Discard');
}

// The field is as high as its text, within a box that has to follow the caret.
/** @param {User} user */
async function longText({ page, value, click, go }) {
  await write('/long.yaml', 'name: value\n'.repeat(200));
  await go(key('/long.yaml'));
  await value.press('Control+End');
  await page.keyboard.type('\n\n\nlast: 1');
  await page.waitForFunction(() => {
    const field = document.querySelector('textarea');
    const box = field?.parentElement;
    return box && !field.scrollTop && box.scrollTop > 0 && box.scrollHeight - box.scrollTop - box.clientHeight < 20;
  });
  await click('Discard');
}

/** @param {User} user */
async function removal({ page, dialog, click, sees, go, listed, confirm }) {
  await go(dir('/myapp/upstream'));
  await click('Remove');
  await sees('This removes 2 keys.');
  await write('/myapp/upstream/spare/_app3', 'late');
  await dialog.getByLabel('Number of keys').fill('2');
  await page.keyboard.press('Enter');
  await sees('Nothing was removed');
  await dialog.getByLabel('Number of keys').fill('3');
  await page.keyboard.press('Enter');
  await sees('Removed /myapp/upstream' + (v3 ? '/, 3 keys' : ', 3 keys'));
  assert.equal(await read('/myapp/upstream/app1'), undefined);
  await click('Undo');
  await confirm('3 changes were made.');
  assert.equal(await read('/myapp/upstream/spare/_app3'), 'late');

  await listed(/^upstream\/app1/).getByRole('link').press('Enter');
  await sees('Download');
  await click('Remove');
  await dialog.getByRole('button', { name: 'Remove' }).click();
  await sees('Removed /myapp/upstream/app1');
  await click('Undo');
  await confirm('1 change was made.');
  assert.equal(await read('/myapp/upstream/app1'), myapp['upstream/app1']);
}

/** @param {User} user */
async function hugeAndBinary({ page, rows, sees, go, open, listed }) {
  const half = 'word '.repeat(120000);
  await write('/huge/0', '\0\x01\x02');
  await write('/huge/' + 'long'.repeat(100), '1');
  for (let i = 10; i < 22; i++) await write('/huge/' + i, half + 'old ' + half);
  await write('/huge/10', half + 'new ' + half);
  await go(dir('/huge'));
  await listed('0 not text, 3 bytes').waitFor();
  await listed(/^10 word word .{100,200}…$/).waitFor();
  await listed(v3 ? '21 open it to see the value' : /^21 word/).waitFor();
  await fits(page.getByRole('region', { name: 'Key' }));
  await open(key('/huge/10'));
  await rows.first().getByText(/^….{20,40}oldnew.{20,40}…$/).waitFor();
  await open(key('/huge/0'));
  await sees('not text, 3 bytes');
}

/** @param {User} user */
async function beyondReach({ rows, open }) {
  if (!v3) return;
  await write('/compacted', 'first');
  const { header } = await write('/compacted', 'second');
  await ask3(url, 'kv/compaction', { revision: header.revision });
  await open(key('/compacted'));
  await rows.first().getByText('second').waitFor();
  await rows.last().getByText('no longer kept').waitFor();
}

journey({}, async (page) => {
  await leave(page, url);
  await plant(url, v3 ? 0 : 1050);
  if (v3) {
    for (const [name, value] of Object.entries(myapp)) await write('/myapp/' + name, value);
    for (const connections of [100, 200]) await write(config, patroni(connections));
  }
  for (const part of [listing, renewal, pages, finding, history, readingJSON, longText, removal, hugeAndBinary, beyondReach]) {
    await leave(page, url);
    await page.setViewportSize({ width: 1100, height: 900 });
    await part(userOf(page, url));
  }
});
