// The page is live and writes in both APIs behind a proxy that adds a prefix, replaces Host and
// buffers answers. The argument is the server itself.
const assert = require('node:assert/strict');
const { get, get3, journey, openManual, put, put3 } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url, server) => {
  const { rows, value, click, sees, go, listed, unfold, undo, confirm } = userOf(page, url);
  assert.equal((await fetch(server)).status, 404);
  for (const path of ['/', '/ui']) {
    await page.goto(url + path);
    await listed('app/a').waitFor();
    await page.getByRole('table', { name: 'What happens here' }).getByText('app/a').first().waitFor();
    assert.equal(await page.getByRole('cell', { name: 'old', exact: true }).count(), 0);
    await page.getByRole('button', { name: 'Show values' }).click();
    await listed('app/a old').waitFor();
  }
  const manual = await openManual(page.getByRole('link', { name: 'Manual' }));
  await manual.getByText('the web page').first().waitFor();
  await manual.close();
  for (const [name, text] of [['Cluster', 'Requests a second'], ['Keys', 'All keys']]) {
    await page.getByRole('navigation', { name: 'Views' }).getByRole('link', { name }).click();
    await sees(text);
  }
  for (const v3 of [false, true]) {
    const read = async () => (v3 ? (await get3(server, '/app/a')).text : (await get(server, '/app/a')).value);
    await go(v3 ? 'v3=/app/*' : '/app');
    await listed('a old').waitFor();
    await sees(/^live$/);
    await (v3 ? put3(server, '/app/a', 'new') : put(server, '/app/a', { value: 'new' }));
    await listed('a new').getByRole('link').click();
    await value.fill('mine');
    await click('Save');
    await sees('Saved.');
    assert.equal(await read(), 'mine');
    await unfold();
    await rows.first().locator('del', { hasText: 'new' }).waitFor();
    await undo('mine');
    await confirm('1 change was made.');
    assert.equal(await read(), 'new');
    await click('Rename');
    await page.getByLabel('New name').fill('/app/b');
    await page.keyboard.press('Enter');
    await page.waitForURL(/app\/b$/);
  }
});
