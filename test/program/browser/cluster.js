// The page of a follower tells which of the others is slow, and what to do.
const assert = require('node:assert/strict');
const { ask3, get, journey, picture, pictures } = require('./page.js');
const { plant } = require('./sample.js');

journey({ colorScheme: 'dark', viewport: { width: 1100, height: 790 } }, async (page, url, slow) => {
  if (pictures) {
    await plant(url, 5000);
    await page.reload();
  }
  await page.getByRole('link', { name: /members|is slow/ }).first().click();
  await page.getByRole('row', { name: new RegExp(`^${slow} .* slow`) }).waitFor();
  await page.getByRole('alert').getByText(`${slow} is slow.`).waitFor();
  await page.getByText(/Requests a second [\d.]+/).first().waitFor();
  for (const end = Date.now() + 20000; pictures && Date.now() < end;) { // so that there is something to plot
    await Promise.all([get(url, '/myapp/log_level'), ask3(url, 'kv/range', { key: 'YQ==', serializable: true })]);
  }
  await picture(page, 'ui-cluster');

  // Nobody fills a disk for this: the answer says that one is.
  await page.route('**/cluster.json', async (route) => {
    const response = await route.fetch();
    const json = await response.json();
    json.members[0].status.diskFree = 100 << 20;
    await route.fulfill({ response, json });
  });
  await page.getByRole('alert').getByText(/The disk of m\d is nearly full/).waitFor();

  // This member is away: the page sends people to the manual of another one.
  await page.unroute('**/cluster.json');
  await page.route('**/cluster.json', (route) => route.abort());
  const away = page.getByRole('alert').getByRole('listitem').filter({ hasText: 'This member does not answer.' });
  const link = await away.getByRole('link', { name: 'What to do' }).getAttribute('href') ?? '';
  assert.match(link, /^http:.*\/ui\/manual\/troubleshooting.md$/);
  assert.ok(!link.startsWith(url));
  await page.unroute('**/cluster.json');

  // On a busy machine others may be slow as well.
  await page.getByRole('listitem').filter({ hasText: `${slow} is slow.` }).getByRole('link', { name: 'What to do' }).click();
  await page.getByRole('heading', { name: 'The disk is slow' }).waitFor();
});
