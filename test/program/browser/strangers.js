// With passwords, the overview tells a stranger how many directories are shared, and only root
// which. The argument is the address of the API that has the passwords.
const assert = require('node:assert/strict');
const { fact, journey, leave } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url, home) => {
  await leave(page, url);
  /** @type {string[]} */
  const received = [];
  await page.route(/cluster.json|metrics|shares|keys\/|kv\/range/, async (route) => {
    if (route.request().url().includes('wait=true')) return route.continue(); // it never ends
    const response = await route.fetch();
    received.push(await response.text());
    return route.fulfill({ response });
  });
  await page.goto(`${url}/ui/${home}`);
  await page.getByRole('button', { name: 'Cancel' }).click();
  await page.goto(url + '/ui/#cluster');
  await fact(page, 'Server', 'Shared directories', /^1$/);
  await page.getByText(/Requests a second \d/).first().waitFor();
  assert.ok(received.some((text) => text.includes('pando_shares 1')));
  assert.deepEqual(received.filter((text) => text.includes('payroll')), []);
  await page.unrouteAll({ behavior: 'wait' });

  await page.getByRole('button', { name: 'Sign in' }).click();
  await page.getByLabel('Name', { exact: true }).fill('root');
  await page.getByLabel('Password').fill('r');
  await page.keyboard.press('Enter');
  await fact(page, 'Server', 'Shared directories', /^\/payroll\/?$/);
  await page.getByRole('link', { name: 'Keys', exact: true }).click();
  await page.getByRole('treeitem', { name: /^payroll.* shared$/ }).waitFor();

  // The other API has no passwords, and does not pretend to know a name.
  const other = home === '#' ? 'v3' : 'v2';
  await page.getByRole('link', { name: `${other} keys` }).click();
  await page.locator('header').getByText('Sign in').dispatchEvent('click'); // the share may have asked already
  await page.getByLabel('Name', { exact: true }).fill('anybody');
  await page.keyboard.press('Enter');
  await page.getByText(`Authentication is off for ${other} keys`).waitFor();
  if (other === 'v2') await userOf(page, url).signIn('root', 'r');
});
