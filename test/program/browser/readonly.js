// With --ui readonly there is everything to look at, and nothing to change it with.
const assert = require('node:assert/strict');
const { journey } = require('./page.js');

journey({}, async (page, url) => {
  await page.goto(`${url}/ui/#/a`);
  await page.waitForFunction(() => document.querySelector('textarea')?.value === '1');
  await page.getByText('History').click();
  await page.getByRole('cell', { name: '127.0.0.1' }).waitFor();
  const buttons = await page.getByRole('button').allTextContents();
  assert.deepEqual(buttons, ['Sign in', 'Download', 'Refresh']);
  assert.equal(await page.getByLabel('Value').getAttribute('readonly'), '');
});
