// The page of a follower tells which of the others is slow, and what to do.
const assert = require('node:assert/strict');
const { ask3, get, journey, openManual, pictures, scene } = require('./page.js');
const { plant } = require('./sample.js');

journey({ colorScheme: 'dark', viewport: { width: 1100, height: 1100 } }, async (page, url, slow) => {
  if (pictures) {
    await plant(url, 500);
    await page.reload();
  }
  await page.getByRole('link', { name: /members|is slow/ }).first().click();
  await page.getByRole('row', { name: new RegExp(`^${slow} .* slow`) }).waitFor();
  await page.getByRole('alert').getByText(`${slow} is slow.`).waitFor();
  await page.getByText(/Requests a second [\d.]+/).first().waitFor();
  let looks = 0;
  page.on('response', (r) => { looks += Number(r.url().endsWith('/metrics')); });
  while (pictures && looks < 17) { // so that there is something to plot
    await Promise.all([get(url, '/myapp/log_level'), ask3(url, 'kv/range', { key: 'YQ==', serializable: true })]);
  }
  await page.locator('.unwell', { hasText: slow }).waitFor();
  const recent = page.getByRole('group', { name: 'Recent warnings' });
  if (pictures && !await recent.getByRole('listitem').count()) await recent.getByRole('button').click();
  await scene(page, 'ui-cluster');
  assert.deepEqual(await page.locator('.members td:first-child strong').allTextContents(), ['m0', 'm1', 'm2']);
  await page.locator('.members .leader').waitFor();

  // Nobody fills a bucket for this: the answer says so.
  let offsite = { ageSeconds: 7, late: false };
  await page.route('**/cluster.json', async (route) => {
    const response = await route.fetch();
    const json = await response.json();
    await route.fulfill({ response, json: { ...json, offsite } });
  });
  await page.locator('p:not(:has(.bad))', { hasText: 'Last offsite backup: 7 s ago' }).waitFor();
  offsite = { ageSeconds: 3600, late: true };
  await page.locator('p:has(.bad)', { hasText: 'Last offsite backup: 1 h ago' }).waitFor();
  await scene(page, 'troubles');

  // This member is away: the page sends people to the manual of another one.
  await page.unroute('**/cluster.json');
  await page.route('**/cluster.json', (route) => route.abort());
  const away = page.getByRole('alert').getByRole('listitem').filter({ hasText: 'This member does not answer.' });
  const link = await away.getByRole('link', { name: 'What to do' }).getAttribute('href') ?? '';
  assert.match(link, /^http:.*\/ui\/manual\/reference\/troubleshooting.md$/);
  assert.equal(await page.getByRole('table').getByText('healthy').count(), 0);
  assert.ok(!link.startsWith(url));
  await page.unroute('**/cluster.json');

  // On a busy machine others may be slow as well.
  const manual = await openManual(page.getByRole('listitem').filter({ hasText: `${slow} is slow.` }).getByRole('link', { name: 'What to do' }));
  await manual.getByRole('heading', { name: 'The disk is slow' }).waitFor();
  await scene(manual, 'manual');
});
