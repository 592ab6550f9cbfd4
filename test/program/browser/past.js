// What the journeys through the history and the undo share.
const assert = require('node:assert/strict');
const { leave } = require('./page.js');

// userOf returns what a person does on the page.
/** @param {import('playwright-core').Page} page @param {string} url */
function userOf(page, url) {
  const dialog = page.getByRole('dialog');
  const rows = page.getByRole('table', { name: 'History' }).locator('tbody tr');
  // click presses a button by keyboard.
  /** @param {string | RegExp} name */
  const click = (name) => page.getByRole('button', { name }).first().press('Enter');
  /** @param {string | RegExp} text */
  const sees = (text) => page.getByText(text).first().waitFor();
  const value = page.getByLabel('Value', { exact: true });
  /** @param {string} hash */
  const go = (hash) => page.goto(`${url}/ui/#${hash}`);
  /** @param {string | RegExp} name */
  const listed = (name) => page.getByRole('table', { name: 'Contents' }).getByRole('row', { name, exact: true });
  /** @param {string} text */
  async function find(text) {
    await page.getByLabel('Find a key').fill(text);
    await page.keyboard.press('Enter');
  }
  /** @param {string} user @param {string} password */
  async function signIn(user, password) {
    const form = page.getByRole('dialog', { name: 'Sign in' }); // it may cover another dialog
    await form.getByLabel('Name', { exact: true }).fill(user);
    await form.getByLabel('Password').fill(password);
    await page.keyboard.press('Enter');
    await form.waitFor({ state: 'detached' });
  }
  // hasTop waits until the first level of the tree has exactly these paths.
  /** @param {string[]} paths */
  const hasTop = (paths) => page.waitForFunction((wanted) => (
    [...document.querySelectorAll('[aria-level="1"]')].map((row) => row.getAttribute('title')).join() === wanted), paths.join());
  // unfold opens the history.
  async function unfold() {
    await page.locator('.detail > .buttons').or(page.getByText('There is no such key')).first().waitFor();
    await page.locator('summary', { hasText: 'History' }).press('Enter');
  }
  /** @param {string} hash */
  async function open(hash) {
    await leave(page, url);
    await go(hash);
    await unfold();
  }
  // undo begins the undo of the newest line that has a text.
  /** @param {string | RegExp} text */
  const undo = (text) => rows.filter({ hasText: text }).first().getByRole('button', { name: /^Undo/ }).press('Enter');
  // previews checks the whole list of a preview, less the marks that isolate its names.
  /** @param {string} summary @param {string[]} lines */
  async function previews(summary, lines) {
    await dialog.getByText(summary).waitFor();
    const list = await dialog.getByRole('group', { name: 'Changes' }).locator('> div').allTextContents();
    assert.deepEqual(list.map((line) => line.replace(/[\u2068\u2069]/g, '')), lines);
  }
  // confirm makes the changes of a preview, and waits for the sentence about them.
  /** @param {string | RegExp} outcome */
  async function confirm(outcome) {
    await click(/^Make \d+ change/);
    await dialog.waitFor({ state: 'detached' });
    await sees(outcome);
  }
  return { page, url, dialog, rows, value, click, sees, go, listed, find, signIn, hasTop, unfold, open, undo, previews, confirm };
}

// remove deletes a key of the v2 API and all below it, as another client would.
/** @param {string} url @param {string} key @param {Record<string, string>} [headers] */
async function remove(url, key, headers) {
  const response = await fetch(`${url}/v2/keys${key}?recursive=true`, { method: 'DELETE', headers });
  assert.ok(response.ok, `DELETE ${key}: ${response.status}`);
  return (await response.json()).node;
}

// fits checks that nothing makes a phone scroll sideways.
/** @param {import('playwright-core').Locator} element */
const fits = async (element) => assert.ok(await element.evaluate((e) => e.scrollWidth <= e.clientWidth));

module.exports = { userOf, remove, fits };
