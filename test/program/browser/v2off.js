// Where the v2 API is off, the page begins with v3's login and offers no v2 keys.
const assert = require('node:assert/strict');
const { journey } = require('./page.js');

journey({}, async (page) => {
  const dialog = page.getByRole('dialog');
  await dialog.getByLabel('Name').fill('root');
  await dialog.getByLabel('Password').fill('r');
  await dialog.getByRole('button', { name: 'Sign in' }).click();
  await page.getByRole('treeitem', { name: 'greeting', exact: true }).waitFor();
  assert.equal(await page.getByRole('link', { name: 'v2 keys' }).count(), 0);
});
