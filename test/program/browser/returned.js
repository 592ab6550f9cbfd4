// The member that serves the page stops, and starts again. The argument is a URL of the test that
// controls the member.
const assert = require('node:assert/strict');
const { journey } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url, control) => {
  const { sees } = userOf(page, url);
  const overview = await (await fetch(url + '/ui/cluster.json')).json();
  overview.members.push({ id: '1', name: 'gone', clientURLs: ['http://gone.test'], status: null });
  await page.route('**/cluster.json', (route) => route.fulfill({ json: overview }));
  await page.reload();
  await sees('2 members');

  await fetch(control + '/stop');
  await page.unroute('**/cluster.json');
  await page.getByRole('link', { name: 'This member does not answer' }).click();
  await sees('This part of the page did not load.');
  assert.doesNotMatch(await page.getByRole('link', { name: 'What to do' }).getAttribute('href') ?? '', /gone/);
  await fetch(control + '/start');
  await page.getByRole('group', { name: 'Recent warnings' }).locator('ol').waitFor({ state: 'attached' });
});
