// A save times out while the two other members are frozen. The argument is a URL of the test, with
// the paths /pause and /resume.
const assert = require('node:assert/strict');
const { journey, scene, until } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url, others) => {
  const { value, click, sees, go } = userOf(page, url);
  page.setDefaultTimeout(60000);
  for (const key of ['/a', 'v3=/a']) {
    await go(key);
    await page.waitForFunction(() => document.querySelector('textarea')?.value === 'old');
    await value.fill('mine');
    await fetch(others + '/pause');
    await click('Save');
    await sees(/^Perhaps saved: the outcome is unknown \(request timed out/);
    await page.locator('.health.bad').waitFor();
    await scene(page, 'unknown');
    await go('cluster');
    await page.getByRole('row', { name: 'unreachable' }).nth(1).waitFor();
    await scene(page, 'no-quorum');
    await go('access');
    await sees('The roles and users cannot be read: the cluster has no leader.');
    await go('cluster');
    await fetch(others + '/resume');
    await page.locator('.leader').waitFor();
    await go(key);
    // An election may have dropped the write. Saving again must be harmless either way.
    await until(page.getByText(/^Saved\.$/), () => value.press('Control+s'));
    assert.equal(await page.getByText('Somebody else').count(), 0);
  }
  await go('/a');
  await click(/^Remove/);
  const dialog = page.getByRole('dialog');
  await fetch(others + '/pause');
  const failure = page.waitForEvent('dialog').then((box) => box.accept().then(() => box.message()));
  await dialog.getByRole('button', { name: 'Remove' }).press('Enter');
  await dialog.getByRole('button', { name: 'Cancel' }).press('Enter');
  assert.match(await failure, /(Perhaps|Not) removed: /);
  await fetch(others + '/resume');
});
