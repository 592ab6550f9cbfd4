// With passwords, only root sees the recent warnings, and a client's text stays text. The argument
// is the name of a member that is down.
const assert = require('node:assert/strict');
const { journey, scene } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url, silent) => {
  const { click, go, signIn } = userOf(page, url);
  const recent = page.getByRole('group', { name: 'Recent warnings' });
  const lines = recent.getByRole('listitem');
  const refusal = recent.getByText('Only root may see the warnings.');
  let asked = 0;
  page.on('request', (r) => { asked += Number(r.url().includes('/v2/top')); });

  await go('cluster');
  await refusal.waitFor();
  await page.getByRole('row').getByText(/^up \d+ (s|min)/).first().waitFor();
  await page.getByRole('alert').getByText(/no connection to http:\S+: .*(refused|reset|EOF)/).waitFor();
  assert.equal(asked, 0);

  await click('Sign in');
  await signIn('root', 'r');
  const guess = lines.filter({ hasText: '<img src=x>eve' }).first();
  await guess.or(recent.getByRole('button')).first().waitFor();
  if (await recent.getByRole('button').isVisible()) await recent.getByRole('button').click();
  assert.doesNotMatch(await guess.innerText(), /\u202e|hunter2/);
  assert.equal(await recent.locator('img').count(), 0);
  await recent.getByText(`Incomplete: member ${silent} `).waitFor();
  await scene(page, 'recent');

  await click('root');
  await signIn('bob', 'b');
  await refusal.waitFor();
  assert.doesNotMatch(await page.content(), /src=x/);

  // Many entries about clients do not hide an older entry about a member.
  const time = new Date().toISOString();
  const crash = { member: 'a', level: 'warn', message: 'crash', first: time, last: time, count: 3 };
  const many = [crash, ...Array(30).fill(null).map(() => ({ ...crash, message: 'refused', clients: true }))];
  await page.route(/recent=24h/, (route) => route.fulfill({ json: { recent: many, gaps: [] } }));
  await recent.getByLabel('Period').selectOption('last 24 hours');
  await lines.first().getByText('crash (3 times)').waitFor();
  await click('Show 11 more');
  await lines.nth(30).waitFor();
});
