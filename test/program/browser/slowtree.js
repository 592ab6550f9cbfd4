// A key opens while the tree is held back. It then changes before the watch begins, so no event
// brings the new value. The argument is the API.
const { journey, leave, put, put3 } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url, api) => {
  const { go, value } = userOf(page, url);
  /** @param {string} text */
  const write = (text) => (api === 'v3' ? put3(url, '/d/k', text) : put(url, '/d/k', { value: text }));
  await write('old');
  await leave(page, url);
  const changed = value.waitFor().then(() => write('new'));
  await page.route(/v2\/keys|v3\/kv/, async (route, request) => {
    if (/limit=1000|range_end/.test(request.url() + request.postData())) await Promise.allSettled([changed]);
    await route.continue();
  });
  await go(api === 'v3' ? 'v3=/d/k' : '/d/k');
  await changed;
  await page.waitForFunction(() => document.querySelector('textarea')?.value === 'new');
});
