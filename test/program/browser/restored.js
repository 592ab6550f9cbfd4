// A backup is restored while a key is open. The arguments are the API, and a URL that restores a
// backup in which /a is "good".
const assert = require('node:assert/strict');
const { ask3, journey, put, put3 } = require('./page.js');
const { remove, userOf } = require('./past.js');

journey({}, async (page, url, api, restore) => {
  const { click, go, sees, value } = userOf(page, url);
  const spoil = () => (api === 'v3' ? put3(url, '/a', 'bad') : put(url, '/a', { value: 'bad' }));
  /** @param {string} text */
  const shows = (text) => page.waitForFunction((wanted) => document.querySelector('textarea')?.value === wanted, text);
  await spoil();
  await go(api === 'v3' ? 'v3=/a' : '/a');
  await shows('bad');
  await fetch(restore);
  await shows('good');

  await (api === 'v3' ? ask3(url, 'kv/deleterange', { key: btoa('/a') }) : remove(url, '/a'));
  await sees('This key was removed.');
  await fetch(restore);
  await page.getByText('This key was removed.').waitFor({ state: 'detached' });

  // The restore takes back the write with which the unsaved text was in conflict.
  const conflict = page.getByText('Somebody else has changed this key.');
  await value.fill('mine');
  await spoil();
  await conflict.waitFor();
  await fetch(restore);
  await conflict.waitFor({ state: 'detached' });
  assert.equal(await value.inputValue(), 'mine');
  await click('Save');
  await sees('Saved.');
});
