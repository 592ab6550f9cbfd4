// With passwords, only root sees the recent warnings, and a client's text stays text. The argument
// is the name of a member that is down.
const assert = require('node:assert/strict');
const { journey, scene } = require('./page.js');
const { userOf } = require('./past.js');

// linesRightAfterChoosing chooses a period, and counts the lines before any response can arrive.
/** @param {import('playwright-core').Locator} recent @param {string} period */
const linesRightAfterChoosing = (recent, period) => recent.evaluate(async (group, value) => {
  const select = /** @type {HTMLSelectElement} */ (group.querySelector('select'));
  select.value = value;
  select.dispatchEvent(new Event('change'));
  await Promise.resolve(); // Preact renders in a microtask
  return group.querySelectorAll('li').length;
}, period);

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

  // The refusals of many users do not hide an older entry about a member.
  for (let i = 0; i < 30; i++) {
    await page.request.patch(new URL('/v2/keys/a', url).href, { headers: { Authorization: 'Basic ' + btoa(`user${i}:x`) } });
  }
  await click('bob');
  await signIn('root', 'r');
  await lines.first().waitFor();
  assert.equal(await linesRightAfterChoosing(recent, '24h'), 0, 'the lines of the earlier period are still shown');
  await lines.getByText(/Warning:\s+a request was refused: Method Not Allowed\s+\(at least \d+ times\).*user=\(several\)/).waitFor();
  assert.equal(await lines.count(), 20);
  assert.doesNotMatch(await lines.filter({ hasText: `${silent} has stopped` }).first().innerText(), /Warning/);
  await recent.getByRole('button', { name: /^Show all \d+ lines/ }).click();
  await lines.getByText('user=user0').waitFor();
});
