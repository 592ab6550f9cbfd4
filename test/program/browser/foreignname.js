// A page of another site has had its own name lead to the server (DNS rebinding). The argument is the server.
const assert = require('node:assert/strict');
const { launch } = require('./page.js');

// statuses sends the requests of a page that hides as much of its browser as it can.
async function statuses() {
  const disguises = /** @type {Record<string, string>[]} */ ([
    {},
    { 'User-Agent': 'curl/8.0', 'Accept-Language': '', Via: '1.1 proxy', 'Sec-Fetch-Mode': 'cors' },
    { 'User-Agent': 'Mozilla/5.0 (Unix) http/2.9.8 Tcl/8.6.13', 'Accept-Language': '*', 'X-Forwarded-For': '10.0.0.1' },
  ]);
  const requests = [['GET', '/v2/keys/a'], ['PUT', '/v2/keys/a?value=2'], ['POST', '/v3/kv/range']];
  const responses = disguises.flatMap((headers) => requests.map(([method, path]) => fetch(path, { method, headers })));
  return (await Promise.all(responses)).map((response) => response.status);
}

(async () => {
  const [url] = process.argv.slice(2);
  const chrome = await launch();
  try {
    const page = await chrome.newPage();
    assert.equal((await page.goto(url.replace('127.0.0.1', 'other.test') + '/ui/'))?.status(), 421);
    assert.deepEqual(await page.evaluate(statuses), Array(9).fill(421));
    assert.equal((await page.goto(url.replace('127.0.0.1', 'localhost') + '/ui/'))?.status(), 200);
  } finally {
    await chrome.close();
  }
})();
