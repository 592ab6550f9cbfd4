// The page tells a slow overview from a member that has gone silent. The argument is the member's
// process ID.
const assert = require('node:assert/strict');
const { hold, journey, put } = require('./page.js');

journey({}, async (page, url, pid) => {
  const header = page.locator('header');
  const well = header.getByText('all is well');
  const live = header.getByText('live', { exact: true });
  await well.waitFor();
  await live.waitFor();

  const lookNow = () => page.evaluate(() => document.dispatchEvent(new Event('unanswered')));
  await page.route(/holder\.txt/, (route) => route.fulfill({ body: '' })); // however busy the server is
  await hold(page, /cluster\.json/, lookNow, async () => {
    for (let i = 0; i < 2; i++) await page.waitForResponse(/holder\.txt/);
    assert.ok(await well.isVisible());
  });
  await page.unroute(/holder\.txt/);

  process.kill(Number(pid), 'SIGSTOP');
  try {
    await header.getByText('This member does not answer').waitFor({ timeout: 29000 });
    assert.equal(await live.count(), 0);
  } finally {
    process.kill(Number(pid), 'SIGCONT');
  }
  await well.waitFor();
  await live.waitFor();
  await put(url, '/back', { value: '1' });
  await page.getByRole('treeitem', { name: 'back' }).waitFor();
});
