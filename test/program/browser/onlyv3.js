// Keys of the v3 API show without a flag or a click, and only where there are any.
const assert = require('node:assert/strict');
const { journey, leave, put, put3 } = require('./page.js');

journey({}, async (page, url) => {
  const tabs = page.getByRole('link', { name: /^v[23] keys$/ });
  /** @param {string} name */
  const row = (name) => page.getByRole('treeitem', { name, exact: true });
  await page.getByText('There are no keys to show.').waitFor();
  assert.equal(await tabs.count(), 0);
  await page.getByRole('link', { name: 'Keys of the v3 API' }).click();
  await page.getByText('There are no v3 keys.').waitFor();

  await put3(url, 'greeting', 'hello');
  await page.goto(url + '/ui/');
  await row('greeting').waitFor();
  await page.getByRole('link', { name: 'v2 keys' }).click();
  await page.getByText('There are no keys to show.').waitFor();

  await put(url, '/old', { value: '1' });
  await leave(page, url);
  await page.goto(url + '/ui/');
  await row('old').waitFor();
  assert.equal(await tabs.count(), 2);

  // A key that is written elsewhere while a directory loads does not end up in that directory.
  await put3(url, 'a/one', '1');
  await page.getByRole('link', { name: 'v3 keys' }).click();
  await row('greeting').waitFor();
  await page.route('**/kv/range', async (route) => {
    if (route.request().postDataJSON().key !== btoa('a/')) return route.continue();
    const response = await route.fetch();
    await put3(url, 'later', '1');
    await row('later').waitFor();
    return route.fulfill({ response });
  });
  await page.getByRole('tree').press('ArrowRight');
  await row('one').waitFor();
  assert.equal(await row('later').count(), 1);
});
