// Somebody opens each dialog that proposes a text, and types without a click.
const assert = require('node:assert/strict');
const { journey, put, put3 } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url) => {
  const { click, dialog, go, listed, sees } = userOf(page, url);
  /** @param {string} button @param {string} text @param {string} expected */
  async function type(button, text, expected, lastKey = 'Enter') {
    await click(new RegExp(`^${button}$`));
    const field = dialog.locator('input:focus');
    await field.waitFor();
    await page.keyboard.type(text);
    assert.equal(await field.inputValue(), expected);
    await page.keyboard.press(lastKey);
    await page.locator('dialog').waitFor({ state: 'detached' });
  }
  /** @param {string} name */
  const opened = (name) => page.getByRole('heading', { name }).waitFor();

  await put(url, '/app/x', { value: '1' });
  await put3(url, '/app/y', '1');
  for (const v3 of [false, true]) {
    await go(v3 ? 'v3=/app/*' : '/app');
    await listed(v3 ? 'y 1' : 'x 1').waitFor();
    await type('Copy', '2', v3 ? '/app-copy/2' : '/app-copy2', 'Escape');
    if (!v3) await type('New directory', 'sub', '/app/sub', 'Escape');
    await type('New key', 'name', '/app/name');
    await opened('name');
    await type('Rename', '2', '/app/name2');
    await opened('name2');
    await type('Set TTL', '2777', '2777');
    await sees(/4\d min/);
    await type('Set TTL', '600', '600');
  }
});
