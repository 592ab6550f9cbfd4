// Where the v2 API is off, the page begins with v3's login and offers no v2 keys.
const assert = require('node:assert/strict');
const { fact, journey } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url) => {
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name').fill('root');
  await dialog.getByLabel('Password').fill('r');
  await dialog.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('treeitem', { name: 'greeting', exact: true }).waitFor();
  assert.equal(await page.getByRole('link', { name: 'v2 keys' }).count(), 0);

  await page.goto(url + '/ui/#cluster');
  await fact(page, 'v3 API', 'Keys', /^1$/);
  assert.equal(await page.getByRole('group', { name: 'v2 API' }).count(), 0);

  const { unfold, undo, confirm } = userOf(page, url);
  await page.goto(url + '/ui/#v3=*');
  await unfold();
  await undo('greeting');
  await dialog.getByLabel('everything').check();
  await confirm('1 change was made.');
});
