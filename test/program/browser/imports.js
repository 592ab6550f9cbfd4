// The page and `pando import` get the same files. The arguments are the API and the path of the binary.
const assert = require('node:assert/strict');
const { execFileSync } = require('node:child_process');
const fs = require('node:fs');
const { ask3, get, journey } = require('./page.js');
const { remove, userOf } = require('./past.js');

/** @typedef {{key: string, key64?: string, value?: string, value64?: string, ttl?: number, nodes?: KeyNode[]}} KeyNode */

/** @type {(node: KeyNode) => object} */
const contentOf = ({ key, key64, value, value64, ttl = 0, nodes }) => (
  { key, key64, value, value64, ttlDigits: String(ttl).length, nodes: nodes?.map(contentOf) });

// takeAll removes all keys, and returns them. It omits v3's leases, which the page does not import.
/** @param {string} url @param {string} api */
async function takeAll(url, api) {
  if (api === 'v3') {
    const { prev_kvs: kvs = [] } = await ask3(url, 'kv/deleterange', { key: btoa('\0'), range_end: btoa('\0'), prev_kv: true });
    return kvs.map((/** @type {KeyNode} */ { key, value = '' }) => [atob(key), atob(value)]);
  }
  const { nodes = [] } = await get(url, '/', '?recursive=true&sorted=true&hidden=true&encoding=base64');
  for (const { key, key64 } of nodes) await remove(url, key64 ? escape(atob(key64)) : '/' + encodeURIComponent(key.slice(1)));
  return nodes.map(contentOf);
}

// upload imports a file, and returns the reason if the preview refuses it.
/** @param {ReturnType<typeof userOf>} user @param {Buffer} buffer */
async function upload({ dialog, click }, buffer) {
  await click('Import');
  await dialog.getByLabel('File').setInputFiles({ name: 'keys.json', mimeType: 'application/json', buffer });
  await click('Show what would change');
  await dialog.locator('[role=alert], [role=status]').waitFor();
  const [refusal] = await dialog.getByRole('alert').allTextContents();
  await dialog.locator(refusal ? '[type=button]' : '.primary').press('Enter');
  await dialog.waitFor({ state: 'detached' });
  return refusal;
}

journey({}, async (page, url, api, binary) => {
  const user = userOf(page, url);
  await user.go(api === 'v3' ? 'v3' : '/');
  await page.locator(`.name[href="#${api === 'v3' ? api : ''}"]`).waitFor();
  for (const [, apis, text] of fs.readFileSync('testdata/imports.txt', 'latin1').matchAll(/^(\w+) (.*)$/gm)) {
    console.log(text);
    const input = Buffer.from(text.replace(/\\x(..)/g, (_, code) => String.fromCharCode(parseInt(code, 16))), 'latin1');
    const refusal = await upload(user, input);
    const byPage = await takeAll(url, api);
    if (apis === 'both' || apis === api) {
      assert.equal(refusal, undefined);
      execFileSync(binary, ['import', '--endpoints', url, ...(api === 'v3' ? ['--v3'] : [])], { input });
      assert.deepEqual(byPage, await takeAll(url, api));
    } else {
      assert.deepEqual(byPage, []);
      assert.match(refusal, /\.$/); // the browser's own errors are no sentences
    }
  }
});
