// A view throws, because a response has a form that the page does not expect.
const assert = require('node:assert/strict');
const { journey, put } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url) => {
  const { go, click, sees } = userOf(page, url);
  await page.evaluate(() => { console.error = () => {}; }); // the page reports the mistake there
  await page.route('**/v2/top?*', (route) => route.fulfill({ json: { recent: {} } }), { times: 1 });
  await go('cluster');
  await sees('This part of the page has failed');
  await put(url, '/later', { value: '1' });
  await page.getByText('later').waitFor({ state: 'attached' }); // the page has been drawn again
  assert.equal(await page.locator('header').count(), 1);
  await click('Try again');
  await sees('No warnings were reported.');
});
