// Bob may read v3 keys below /app/ and write below /app/own/ only.
const assert = require('node:assert/strict');
const { ask3, get3, hold, journey, mistype } = require('./page.js');
const { userOf } = require('./past.js');
const { withFewRights } = require('./fewrights.js');

journey({}, async (page, url) => {
  const dialog = page.getByRole('dialog');
  /** @param {string} password */
  const signIn = async (password) => {
    await dialog.getByLabel('Name').fill('bob');
    await dialog.getByLabel('Password').fill(password);
    await dialog.getByRole('button', { name: 'Sign in' }).click();
  };
  await dialog.getByText('This server wants to know who you are').waitFor();
  await signIn('wrong');
  await dialog.getByText('Wrong name or password').waitFor();
  await signIn('b');
  await dialog.waitFor({ state: 'detached' });
  await page.getByText('live', { exact: true }).waitFor();
  await mistype(page); // which leaves him signed in

  // A key that he may only read.
  const value = page.getByLabel('Value', { exact: true });
  /** @param {string} text */
  const shows = (text) => page.waitForFunction((wanted) => document.querySelector('textarea')?.value === wanted, text);
  const save = () => page.getByRole('button', { name: 'Save' }).click();
  await page.getByRole('treeitem', { name: 'x', exact: true }).click();
  await shows('1');
  await page.getByText('Your roles do not let you change this key.').waitFor();
  assert.equal(await value.getAttribute('readonly'), '');

  // One that he may change, also after the server has forgotten him.
  await page.goto(`${url}/ui/#v3=/app/own/y`);
  await shows('1');
  const { token } = await ask3(url, 'auth/authenticate', { name: 'root', password: 'r' });
  await value.fill('bob was here');
  await hold(page, '**/v3/kv/txn', save, () => ask3(url, 'auth/user/changepw', { name: 'bob', password: 'c' }, token));
  await dialog.getByText('Your session has ended').waitFor();
  await signIn('c');
  await dialog.waitFor({ state: 'detached' });
  await save();
  await page.getByText('Saved.').waitFor();
  assert.equal((await get3(url, '/app/own/y', token)).text, 'bob was here');

  await withFewRights(userOf(page, url), true);

  // A copy goes only where he may write.
  await page.goto(`${url}/ui/#v3=/shared/*`);
  await page.getByRole('button', { name: 'Copy' }).click();
  for (const [to, answer] of [['/app', 'You may not change /app/z.'], ['/app/own', 'Write 1 key']]) {
    await dialog.getByLabel('To', { exact: true }).fill(to);
    await page.keyboard.press('Enter');
    await page.getByText(answer).waitFor();
  }
  await dialog.getByRole('button', { name: 'Write 1 key' }).click();
  await page.getByText('1 key was written').waitFor();

  // Both directories are watched, and nothing is kept for the next who opens the page.
  await ask3(url, 'kv/put', { key: btoa('/shared/new') }, token);
  await page.getByRole('treeitem', { name: 'new', exact: true }).waitFor();
  assert.deepEqual(await page.evaluate(() => [localStorage.length, sessionStorage.length, document.cookie]), [0, 0, '']);
  await page.reload();
  await dialog.getByText('This server wants to know who you are').waitFor();
});
