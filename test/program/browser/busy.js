// A key opens although changes overtake each of its reads, and a quiet page reads keys only to see
// the refreshes of v2. The argument is the API.
const assert = require('node:assert/strict');
const { hold, journey, leave, put, put3, until } = require('./page.js');
const { userOf } = require('./past.js');

// pass lets seconds go by on the page's clock. Each look at the member ends before the next second, or
// the page would take the member for lost.
/** @param {import('playwright-core').Page} page @param {number} seconds */
async function pass(page, seconds) {
  /** @type {Promise<unknown>[]} */
  const looks = [];
  page.on('request', (request) => {
    if (request.url().includes('/ui/')) looks.push(request.response().then((response) => response?.finished()));
  });
  for (let second = 0; second < seconds; second++) {
    await page.clock.runFor(1000);
    await Promise.all(looks);
  }
}

journey({}, async (page, url, api) => {
  const { go, value, listed, sees } = userOf(page, url);
  const [key, dir] = api === 'v3' ? ['v3=/d/k', 'v3=/d/*'] : ['/d/k', '/d'];
  const reads = /kv\/(range|txn)|v2\/keys(?!.*wait=)/;
  let count = 0;
  const change = () => (api === 'v3' ? put3(url, '/d/k', `${++count}`) : put(url, '/d/k', { value: `${++count}` }));
  await change();
  await leave(page, url);
  await page.clock.install();
  await page.route(reads, async (route) => {
    const response = await route.fetch();
    await Promise.all(Array.from({ length: 10 }, change));
    await route.fulfill({ response });
  });
  await go(key);
  await until(value, change);
  await page.unrouteAll({ behavior: 'wait' });
  await change();
  await page.waitForFunction((text) => document.querySelector('textarea')?.value === text, `${count}`);

  for (const [place, shown, pause] of /** @type {const} */ ([[key, value, 2000], [dir, listed(`k ${count}`), 30000]])) {
    await leave(page, url);
    // A view that opens before the tree reads once more, which is no poll.
    await hold(page, /(?<!v3)\/views\.js/, () => go(place), () => page.getByRole('treeitem').first().waitFor());
    await shown.waitFor();
    await sees(/^live$/);
    let asked = 0;
    page.on('request', (request) => { asked += Number(reads.test(request.url())); });
    await Promise.all([page.waitForResponse(/holder\.txt/), pass(page, 20)]);
    const allowed = api === 'v3' ? 0 : await page.evaluate(() => performance.now()) / pause;
    assert.ok(asked <= allowed, `${place} was read ${asked} times`);
  }
});
