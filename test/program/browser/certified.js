// Ann's certificate allows /app/. The arguments are its directory, and a URL of the test that revokes it.
const assert = require('node:assert/strict');
const path = require('node:path');
const { journey } = require('./page.js');
const { userOf } = require('./past.js');

const [origin, dir, revoke] = process.argv.slice(2);
const clientCertificates = [{ origin, certPath: path.join(dir, 'ann.crt'), keyPath: path.join(dir, 'ann.key') }];

journey({ clientCertificates, ignoreHTTPSErrors: true }, async (page, url) => {
  const { dialog, click, go, sees, hasTop } = userOf(page, url);
  for (const [home, top] of [['', '/app'], ['v3', '/app/']]) {
    await go(home);
    await hasTop(['/_locks' + top, top]);
    await page.reload();
    await hasTop(['/_locks' + top, top]);
    await sees(/^live$/);
    assert.equal(await dialog.count(), 0);
    await click('New key');
    await dialog.waitFor();
    await page.keyboard.type('hers\n');
    await page.getByRole('treeitem', { name: 'hers' }).waitFor();
    await click('Rename'); // which is a POST in both APIs
    await dialog.getByLabel('New name').fill('/app/renamed');
    await page.keyboard.press('Enter');
    await page.getByRole('treeitem', { name: 'renamed' }).waitFor();
    await page.getByRole('link', { name: 'Access' }).click();
    await page.getByRole('row', { name: /^cert-ann .* ann$/ }).waitFor();
  }
  await fetch(revoke);
  await sees('This member does not answer, or refuses your certificate');
});
