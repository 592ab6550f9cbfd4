// What the journeys share that have many short cases, for either API.
const assert = require('node:assert/strict');
const { ask3, get, get3, journey, leave, put, put3 } = require('./page.js');
const { remove, userOf } = require('./past.js');

// clientOf is another client of an API.
/** @param {string} url @param {boolean} v3 */
const clientOf = (url, v3) => ({
  /** @param {string} key @param {string} value */
  write: (key, value) => (v3 ? put3(url, key, value) : put(url, encodeURI(key), { value })),
  /** @type {(key: string) => Promise<string | undefined>} */
  read: async (key) => (v3 ? (await get3(url, key))?.text : (await get(url, encodeURI(key)))?.value),
  /** @param {string} key */
  remove: (key) => (v3 ? ask3(url, 'kv/deleterange', { key: btoa(key) }) : remove(url, key)),
  /** @type {(dir: string) => Promise<number>} */
  count: async (dir) => (v3
    ? Number((await ask3(url, 'kv/range', { key: btoa(dir + '/'), range_end: btoa(dir + '0'), count_only: true })).count ?? 0)
    : (await get(url, dir, '?recursive=true&countKeys=true'))?.keys ?? 0),
  // fill writes a multiple of 100 keys, from k0000 on.
  /** @param {string} dir @param {number} count */
  async fill(dir, count) {
    for (let first = 0; first < count; first += 100) {
      const keys = namesFrom(first, 100).map((name) => `${dir}/${name}`);
      const ops = keys.map((key) => ({ method: 'PUT', key, value: 'x' }));
      if (v3) await ask3(url, 'kv/txn', { success: keys.map((key) => ({ request_put: { key: btoa(key), value: btoa('x') } })) });
      else assert.ok((await fetch(url + '/v2/txn', { method: 'POST', body: JSON.stringify({ ops }) })).ok);
    }
  },
});

/** @param {number} first @param {number} count */
const namesFrom = (first, count) => Array.from({ length: count }, (_, i) => 'k' + String(first + i).padStart(4, '0'));

// manyKeys is a file to import.
/** @param {number} count */
const manyKeys = (count) => Object.fromEntries(namesFrom(0, count).map((name) => [name, 'x']));

// actorOf adds to userOf what depends on the API. A path that ends with a slash is a directory.
/** @param {import('playwright-core').Page} page @param {string} url @param {string} api @param {string} control */
function actorOf(page, url, api, control) {
  const user = userOf(page, url);
  const v3 = api === 'v3';
  return {
    ...user, v3, control, other: clientOf(url, v3),
    /** @param {string} path */
    show: (path) => user.go(v3 ? 'v3=' + encodeURI(path).replace(/\/$/, '/*') : encodeURI(path)),
    /** @param {string} text */
    shows: (text) => page.waitForFunction((wanted) => document.querySelector('textarea')?.value === wanted, text),
    /** @param {string} name */
    inTree: (name) => page.getByRole('treeitem', { name, exact: true }),
    // preview opens the preview of an import.
    /** @param {object} json */
    async preview(json) {
      await user.click('Import');
      const buffer = Buffer.from(JSON.stringify(json));
      await user.dialog.getByLabel('File').setInputFiles({ name: 'keys.json', mimeType: 'application/json', buffer });
      await user.click('Show what would change');
    },
  };
}

/** @typedef {ReturnType<typeof actorOf>} Actor */

// runCases begins each case on a new page, and continues after a failure. The script's arguments are the
// API, and a URL of the test if the cases need one. onlyV2 are cases that v3 does not have.
/** @param {((actor: Actor) => Promise<void>)[]} cases */
const runCases = (cases, onlyV2 = cases.slice(0, 0)) => journey({}, async (page, url, api, control) => {
  page.on('dialog', (dialog) => dialog.accept());
  const failures = [];
  for (const one of api === 'v2' ? [...cases, ...onlyV2] : cases) {
    await leave(page, url);
    try {
      await one(actorOf(page, url, api, control));
    } catch (error) {
      console.log(`${one.name} has failed:`, error, await page.locator('body').ariaSnapshot());
      failures.push(one.name);
    }
    await page.unrouteAll({ behavior: 'ignoreErrors' });
  }
  assert.ok(!failures.length, `these cases have failed: ${failures.join(', ')}`);
});

module.exports = { actorOf, runCases, manyKeys };
