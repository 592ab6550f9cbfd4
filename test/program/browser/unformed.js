// The page of a founder whose peer has not started, and then of the cluster. The argument is a URL of
// the test that starts the peer.
const assert = require('node:assert/strict');
const { journey } = require('./page.js');

journey({}, async (page, url, startPeer) => {
  await page.goto(url + '/ui/#cluster');
  await page.getByRole('group', { name: 'Recent warnings' }).locator('ol').waitFor({ state: 'attached' });
  await page.getByRole('alert').getByText(/leader/).first().waitFor();
  await page.getByRole('alert').getByRole('code').getByText('pando status').first().waitFor();
  await page.goto(url + '/ui/#access');
  await page.getByText('The roles and users cannot be read: the cluster has no leader.').waitFor();
  await page.goto(url + '/ui/#cluster');
  await fetch(startPeer);
  await page.locator('.leader').waitFor();
  assert.equal(await page.locator('header').count(), 1);
});
