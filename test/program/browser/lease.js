// The 10,000 keys from /0/000 to /9/999 have one lease.
const assert = require('node:assert/strict');
const { adminOfV3 } = require('./admin.js');
const { journey, scene } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url) => {
  const { dialog, click, go, sees, signIn } = userOf(page, url);
  let asked = 0;
  page.on('request', (r) => { asked += Number(!!r.postData()?.includes('"keys":true')); });
  const admin = await adminOfV3(url);
  await admin.addRole('first', ['/0/*']);
  await admin.addUser('ann', ['first']);

  await signIn('root', 'r');
  await go('v3=/0/000');
  await click('lease 4000000000000001');
  await sees('10000 keys will expire with this lease. These are the first 50.');
  await dialog.waitFor();
  assert.equal(await dialog.getByRole('link').count(), 50);
  await scene(page, 'lease');
  for (const key of ['Tab', 'Tab', 'Enter']) await page.keyboard.press(key);
  await page.locator('.detail > h1', { hasText: '/0/001' }).waitFor();
  assert.equal(asked, 1);

  await click('root');
  await signIn('ann', 'p');
  await click('lease 4000000000000001');
  await sees('This lease also has keys that you may not read.');
  assert.equal(await page.getByLabel('Password').count(), 0);
});
