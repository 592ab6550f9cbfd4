// The overview shows both APIs, shared directories are marked, and a phone shows all of a member.
const assert = require('node:assert/strict');
const { ask3, fact, get, journey, put3, until } = require('./page.js');

journey({}, async (page, url) => {
  await page.goto(url + '/ui/#cluster');
  await fact(page, 'v2 API', 'Keys and directories', /^4 /);
  await fact(page, 'v3 API', 'Keys', /^3$/);
  await fact(page, 'v3 API', 'Leases', /^1$/);
  await fact(page, 'v3 API', 'Size', /^[\d.]+ KiB of 4.0 MiB/);
  await fact(page, 'Server', 'Shared directories', /^\/sérvice$/);
  await page.getByText('Alarms: none').waitFor();

  // The page's own few requests are far from the top of the scale.
  const axes = page.getByRole('group', { name: 'v2 API' }).locator('figure').first().locator('.axis span');
  assert.match((await axes.allTextContents()).join(), /^10,0,\d min ago,now$/);

  // Each API has its own requests.
  /** @param {string} api @param {RegExp} rate */
  const requests = (api, rate) => page.getByRole('group', { name: api }).locator('figcaption')
    .filter({ hasText: 'Requests a second' }).locator('strong').filter({ hasText: rate });
  await until(requests('v3 API', /[1-9]/), () => ask3(url, 'kv/range', { key: 'YQ==' }));
  await requests('v2 API', /^0.0$/).waitFor();
  await until(requests('v2 API', /[1-9]/), () => get(url, '/a'));
  await requests('v3 API', /^0.0$/).waitFor();

  // Both trees mark the shared directory, and no other. A key in it says so.
  const marked = page.getByRole('treeitem').filter({ has: page.getByText('shared', { exact: true }) });
  await page.getByRole('link', { name: 'Keys', exact: true }).click();
  for (const api of ['v2 keys', 'v3 keys']) {
    await page.getByRole('link', { name: api }).click();
    await page.locator('[aria-current=true]').getByText(api).waitFor();
    await marked.click();
    assert.match(await marked.innerText(), /sérvice/);
    await page.getByRole('treeitem', { name: 'leader', exact: true }).click();
    await page.getByLabel('Value', { exact: true }).waitFor();
    await page.getByText('belongs to both APIs').waitFor();
    await page.getByRole('treeitem', { name: /^sérvices/ }).click();
    await page.getByRole('heading', { name: 'sérvices' }).waitFor();
    assert.equal(await page.getByText('belongs to both APIs').count(), 0);
  }
  await fetch(url + '/v2/shares/sérvice', { method: 'DELETE' });
  await page.goto(url + '/ui/#cluster');
  await page.locator('.tree .tag').waitFor({ state: 'detached' });
  await fact(page, 'Server', 'Shared directories', /^none$/);

  // An alarm that a client raises shows until it is disarmed.
  await ask3(url, 'maintenance/alarm', { action: 'ACTIVATE', alarm: 'CORRUPT' });
  await page.getByRole('link', { name: 'The alarm CORRUPT is raised' }).waitFor();
  await page.getByText('Alarms: CORRUPT').waitFor();
  assert.match(await (await fetch(url + '/metrics')).text(), /^pando_v3_raised_alarms 1$/m);
  await ask3(url, 'maintenance/alarm', { action: 'DEACTIVATE', alarm: 'CORRUPT' });
  await page.getByText('Alarms: none').waitFor();

  // The page warns before the quota is reached, and then shows the alarm.
  const large = 'x'.repeat(100000);
  let count = 0;
  const fill = () => put3(url, `/large/${count}`, large).then(() => count++, () => {}); // it may be refused
  while (count < 34) await fill();
  await page.getByRole('alert').getByText(/uses \d+ % of the v3 quota/).waitFor();
  await until(page.getByText('Alarms: NOSPACE on default'), fill);

  for (const width of [375, 800]) {
    await page.setViewportSize({ width, height: 700 });
    const cells = await page.locator('.members td:visible').evaluateAll((all) => all.map((cell) => cell.getBoundingClientRect().toJSON()));
    assert.equal(cells.length, 7);
    assert.ok(cells.every((cell) => cell.right <= width), JSON.stringify(cells));
    assert.ok(await page.getByRole('region', { name: 'Cluster' }).evaluate((e) => e.scrollWidth <= e.clientWidth));
  }
});
