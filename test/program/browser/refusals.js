// A program without rights has polled /app/x since the key's last change.
const assert = require('node:assert/strict');
const { journey, scene } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url) => {
  const { rows, go, sees, signIn, unfold, undo, previews } = userOf(page, url);
  await signIn('root', 'r');
  await go('/app/x');
  await unfold();
  await rows.first().waitFor();
  assert.deepEqual(await rows.locator('[data-label=change]').allTextContents(), ['set', 'set']);
  await page.getByText(/^Refused requests: \d{3}/).click();
  const refusals = page.getByRole('table', { name: 'Latest refusals' });
  await refusals.getByText('GET refused').first().waitFor();
  await undo('root');
  await previews('1 to change back', ['~ /app/x  “new” → “old”']);
  await page.keyboard.press('Escape');

  // The server sums up a client's further refusals only after a minute.
  await page.route(/refused=true/, async (route) => {
    const { records: [first] } = await (await route.fetch()).json();
    await route.fulfill({ json: { records: [first, { ...first, key: '', request: 'repeated', count: 5900 }], omitted: 1 } });
  });
  await page.getByRole('button', { name: 'Refresh' }).click();
  await sees('Refused requests: at least 1, and 5900 more for any key');
  await refusals.getByText('5900 more refused, for any key').waitFor();
  await scene(page, 'refusals');
});
