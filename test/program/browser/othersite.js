// A page of another site tries to write and to read. The arguments are the server and that site.
const assert = require('node:assert/strict');
const { launch } = require('./page.js');

(async () => {
  const [url, site] = process.argv.slice(2);
  const chrome = await launch();
  try {
    const page = await chrome.newPage();
    await page.goto(site.replace('127.0.0.1', 'other.test'));
    // The browser sends Sec-Fetch-Site to the address, and none to the name.
    for (const server of [url, url.replace('127.0.0.1', 'pando.test')]) {
      const outcomes = await page.evaluate(async (at) => (await Promise.allSettled([
        fetch(`${at}/v2/keys/jobs?value=1`, { method: 'POST', mode: 'no-cors' }),
        fetch(`${at}/v3/kv/put`, { method: 'POST', mode: 'no-cors', body: JSON.stringify({ key: btoa('/jobs/b') }) }),
        fetch(`${at}/v2/keys/jobs/a?value=2`, { method: 'PUT' }),
        fetch(`${at}/v2/keys/jobs/a`, { method: 'DELETE' }),
        fetch(`${at}/v2/keys/jobs/a`),
      ])).map((outcome) => outcome.status), server);
      // The POSTs reach the server, whose answer the page does not see.
      assert.deepEqual(outcomes, ['fulfilled', 'fulfilled', 'rejected', 'rejected', 'rejected']);
    }
  } finally {
    await chrome.close();
  }
})();
