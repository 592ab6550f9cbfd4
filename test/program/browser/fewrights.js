// What Bob can do in both APIs although he is not root. He may read below /app/ and write below
// /app/own/, where he has changed y from "1" to "bob was here".
const assert = require('node:assert/strict');

/** @param {ReturnType<typeof import('./past.js').userOf>} user @param {boolean} v3 */
async function withFewRights({ page, dialog, rows, click, sees, go, find, listed, unfold, confirm }, v3) {
  await go(v3 ? 'v3=*' : '/');
  await listed(/app\/ directory/).getByRole('link').click();
  await listed('own/y bob was here').waitFor();
  await click('Remove');
  await dialog.getByLabel('Number of keys').fill((await dialog.locator('strong').innerText()).split(' ')[0]);
  await page.keyboard.press('Enter');
  await sees('Not removed: you may not change it.');
  await click('Cancel');

  await find('/own/y'); // which he may not read as a key
  await page.getByRole('link', { name: '/app/own/y' }).click();
  await sees('Download');
  await unfold();
  await sees('only root may see who changed a key');
  await rows.nth(1).scrollIntoViewIfNeeded();
  await rows.first().locator('ins', { hasText: 'bob was here' }).waitFor();
  assert.equal(await rows.nth(1).locator('.value').textContent(), '1');

  await click('Remove');
  await dialog.getByRole('button', { name: 'Remove' }).click();
  await click('Undo');
  await confirm('1 change was made.');
  await listed('y bob was here').waitFor();
}

module.exports = { withFewRights };
