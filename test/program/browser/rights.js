// Bob may read below /app/ and write below /app/own/ only. He has a phone.
const assert = require('node:assert/strict');
const { downloaded, journey, mistype } = require('./page.js');
const { userOf } = require('./past.js');
const { withFewRights } = require('./fewrights.js');

journey({ viewport: { width: 375, height: 667 }, isMobile: true, hasTouch: true }, async (page, url) => {
  const dialog = page.getByRole('dialog');
  await dialog.getByText('This server wants to know who you are').waitFor();
  await dialog.getByLabel('Name').fill('bob');
  await dialog.getByLabel('Password').fill('wrong');
  await dialog.getByRole('button', { name: 'Sign in' }).click();
  await dialog.getByText('Wrong name or password').waitFor();
  await dialog.getByLabel('Password').fill('b');
  await dialog.getByRole('button', { name: 'Sign in' }).click();
  await dialog.waitFor({ state: 'detached' });
  await page.getByText('live', { exact: true }).waitFor();
  await mistype(page); // which leaves him signed in

  for (const name of ['app/', 'x']) {
    await page.getByRole('table', { name: 'Contents' }).getByRole('link', { name, exact: true }).tap();
  }
  const value = page.getByLabel('Value', { exact: true });
  await value.tap();
  await page.getByText('Your roles do not let you change this key.').waitFor();
  assert.equal(await value.getAttribute('readonly'), '');
  assert.equal(await page.getByRole('button', { name: 'Save' }).count(), 0);

  // On a phone the key takes the place of the tree, and a part of its path leads back.
  assert.equal(await page.getByRole('tree').isVisible(), false);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), 'the page is wider than the phone');
  await page.getByRole('heading').getByRole('link', { name: 'app' }).tap();
  await page.getByRole('table', { name: 'Contents' }).getByRole('link', { name: 'own/y' }).tap();
  await value.fill('bob was here');
  await page.getByRole('button', { name: 'Save' }).tap();
  await page.getByText('Saved.').waitFor();

  // His export says what it lacks.
  await page.getByRole('heading').getByRole('link', { name: 'app' }).tap();
  assert.ok((await downloaded(page, 'Export')).includes('bob was here'));
  await page.getByText('Names that begin with _ are left out').waitFor();

  await withFewRights(userOf(page, url), false);
});
