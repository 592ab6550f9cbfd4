// With passwords, the history and the busiest clients are root's. They say which member is silent.
// The arguments are the name of a user who has removed /app/x, and that of a member that is down.
const assert = require('node:assert/strict');
const { journey, until } = require('./page.js');
const { fits, userOf } = require('./past.js');

journey({}, async (page, url, name, silent) => {
  const { rows, click, sees, signIn, unfold, undo, confirm } = userOf(page, url);
  const shown = '<b>eve\\u{202e}';
  await signIn('bob', 'b');
  await page.goto(url + '/ui/#/app/x');
  await unfold();
  await sees('With passwords, only root may see who changed a key. Sign in as root.');
  assert.equal(await page.getByRole('button', { name: /Undo|Go back/ }).count(), 0);
  await page.goto(url + '/ui/#cluster');
  await page.getByText('Busiest clients', { exact: true }).click();
  await sees('With passwords, only root may see the busiest clients.');

  await click('bob');
  await signIn('root', 'r');
  await page.getByText('Busiest clients', { exact: true }).click();
  const clients = page.getByRole('table', { name: 'Busiest clients' });
  const headers = { Authorization: 'Basic ' + Buffer.from(name + ':e').toString('base64') };
  await until(clients.locator('tbody tr').first().filter({ hasText: `127.0.0.1${shown}v2` }),
    async () => (await fetch(url + '/v2/keys/app', { headers })).text());
  const missing = page.getByRole('list', { name: 'What is missing' }).getByText(`Member ${silent} `);
  await missing.waitFor();
  await page.setViewportSize({ width: 360, height: 700 });
  await fits(page.getByRole('region', { name: 'Cluster' }));

  await page.goto(url + '/ui/#/app/x');
  await unfold();
  await missing.waitFor();
  await page.setViewportSize({ width: 1100, height: 700 });
  const who = await rows.evaluateAll((all) => all.map((row) => (
    ['change', 'who'].map((label) => row.querySelector(`[data-label=${label}]`)?.textContent).join(': '))));
  assert.deepEqual(who, [`removed: ${shown} 127.0.0.1`, 'set: unknown']);
  await page.getByText('Refused requests: 1', { exact: true }).click();
  await page.getByRole('table', { name: 'Latest refusals' }).getByRole('row', { name: /bob 127.0.0.1 .* PUT refused/ }).waitFor();
  assert.equal(await rows.getByRole('button', { name: /^Undo/ }).count(), 2);
  await undo('removed');
  await confirm('1 change was made.');
  await rows.first().getByText('root').waitFor();
});
