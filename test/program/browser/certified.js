// Ann's certificate allows /app/. The argument is its directory.
const assert = require('node:assert/strict');
const path = require('node:path');
const { journey } = require('./page.js');
const { userOf } = require('./past.js');

const [origin, dir] = process.argv.slice(2);
const clientCertificates = [{ origin, certPath: path.join(dir, 'ann.crt'), keyPath: path.join(dir, 'ann.key') }];

journey({ clientCertificates, ignoreHTTPSErrors: true }, async (page, url) => {
  const { dialog, click, go, sees, hasTop } = userOf(page, url);
  for (const [home, top] of [['', '/app'], ['v3', '/app/']]) {
    await go(home);
    await hasTop([top]);
    await page.reload();
    await hasTop([top]);
    await sees(/^live$/);
    assert.equal(await dialog.count(), 0);
    await click('New key');
    await dialog.waitFor();
    await page.keyboard.type('hers\n');
    await page.getByRole('treeitem', { name: 'hers' }).waitFor();
    await page.getByRole('link', { name: 'Access' }).click();
    await page.getByRole('row', { name: /^cert-ann .* ann$/ }).waitFor();
  }
});
