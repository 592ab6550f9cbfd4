// Root changes v3's roles while the page's requests are on their way. No test can hit that moment inside
// the server, so such a request gets a signed token from before a change, which causes the same refusal.
const assert = require('node:assert/strict');
const { ask3, get3, hold, intercept, journey, leave } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url) => {
  const { dialog, value, click, go, sees, signIn } = userOf(page, url);
  const newToken = async () => (await ask3(url, 'auth/authenticate', { name: 'root', password: 'r' })).token;
  const outdated = await newToken();
  await ask3(url, 'auth/role/add', { name: 'first' }, outdated);

  // overtake has the request that start() causes refused. It runs meanwhile() before the page hears of that.
  /** @param {string} path @param {() => unknown} start @param {() => unknown} [meanwhile] */
  async function overtake(path, start, meanwhile) {
    const route = await intercept(page, '**/v3/' + path, start);
    const response = await route.fetch({ headers: { authorization: outdated } });
    assert.match(await response.text(), /revision of auth store is old/);
    await meanwhile?.();
    await route.fulfill({ response });
  }
  /** @param {string} draft */
  async function save(draft) {
    await value.fill(draft);
    await click('Save');
  }

  await leave(page, url);
  await go('v3=/k');
  await overtake('kv/range', () => signIn('root', 'r'));
  await sees(/^live$/);
  await page.waitForFunction(() => document.querySelector('textarea')?.value === 'old');

  // A write is repeated, unless its dialog has been closed.
  let removals = 0;
  page.on('request', (r) => { removals += Number(/request_delete_range/.test(r.postData() ?? '')); });
  await click('Remove');
  await overtake('kv/txn', () => dialog.locator('.primary').press('Enter'), () => click('Cancel'));
  await overtake('kv/txn', () => save('new'));
  await sees('Saved.');
  assert.equal((await get3(url, '/k', await newToken())).text, 'new');
  assert.equal(removals, 1);

  // The page's own signed token ends with a change, so repeating does not help.
  await ask3(url, 'auth/role/add', { name: 'second' }, await newToken());
  await go('v3=/other');
  await dialog.getByText('Your session has ended').waitFor();

  // The text of a new key outlasts the sign-in.
  await signIn('root', 'r');
  await click('Create it');
  await dialog.getByLabel('Value').fill('typed');
  const endToken = async () => ask3(url, 'auth/role/add', { name: 'third' }, await newToken());
  await hold(page, '**/v3/kv/txn', () => click(/^Create$/), endToken);
  await signIn('root', 'r');
  await click(/^Create$/);
  await dialog.waitFor({ state: 'detached' });
  assert.equal((await get3(url, '/other', await newToken())).text, 'typed');
});
