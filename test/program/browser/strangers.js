// With passwords, the overview tells a stranger how many directories are shared, and only root
// which. The argument is the address of the API that has the passwords.
const assert = require('node:assert/strict');
const { fact, journey, leave } = require('./page.js');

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
  await page.getByRole('treeitem', { name: /^payroll.* shared$/ }).waitFor();
});
