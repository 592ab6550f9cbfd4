// A response arrives when the user has moved on. The argument names the API.
const assert = require('node:assert/strict');
const { adminOfV2, adminOfV3 } = require('./admin.js');
const { hold, journey, leave } = require('./page.js');
const { userOf } = require('./past.js');

// The start page reads something in two requests. Another user signs in between them.
/** @param {ReturnType<typeof userOf>} user @param {RegExp} first @param {RegExp} second */
async function afterASignIn({ page, url, dialog, click, go, signIn, value }, first, second) {
  await go('/apple');
  await signIn('root', 'r');
  await value.waitFor();

  const rights = '**/v2/auth/self';
  async function beginSignIn() {
    await click('root');
    await dialog.getByLabel('Name', { exact: true }).fill('idle');
    await dialog.getByLabel('Password').fill('p');
    await Promise.all([page.waitForRequest(rights), page.keyboard.press('Enter')]);
  }
  const response = page.waitForResponse(second);
  await page.route(rights, () => {}); // without this response, the start page stays
  await hold(page, first, () => go('/'), beginSignIn);
  assert.equal((await response).status(), 200);
  await leave(page, url);
  await page.unroute(rights);
}

// The page learns that /app means the directory /app/ only after the user has opened another key.
/** @param {ReturnType<typeof userOf>} user */
async function afterAnotherKey({ page, url, go, sees, signIn, value }) {
  async function openApple() {
    await go('v3=/apple');
    await value.waitFor();
  }
  await go('v3=/apple');
  await page.reload();
  await signIn('root', 'r');
  await value.waitFor();

  const isDirectory = page.waitForResponse((r) => !!r.request().postData()?.includes(`"key":"${btoa('/app/')}"`));
  await hold(page, '**/v3/kv/range', () => go('v3=/app'), openApple);
  await (await isDirectory).finished();
  await (await adminOfV3(url)).remove('/apple');
  assert.equal(await page.evaluate(() => location.hash), '#v3=/apple');
  await sees('This key was removed.');
}

journey({}, async (page, url, api) => {
  const user = userOf(page, url);
  if (api === 'v3') return afterAnotherKey(user);
  await adminOfV2(url).addUser('idle', []);
  await afterASignIn(user, /keys\/\?limit=1&/, /waitTimeout=0/); // the recent events
  await afterASignIn(user, /excerpt=.*limit=50$/, /excerpt=.*recursive=true/); // the listing
});
