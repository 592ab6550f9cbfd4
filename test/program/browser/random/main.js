// Random walks through the page, all in one tab. The arguments are the server's URL, a URL of the test
// with the paths /stop, /start and /empty, the first seed, and the number of walks.
//
// The other files of this folder run inside the page, which spares a round trip for each click. They
// are sent there as text, so each of them has to export all that it defines.
const fs = require('node:fs');
const { launch, openWindow } = require('../page.js');
const { Member } = require('./member.js');

const inPage = ['clock', 'line', 'member', 'screen', 'laws', 'settled', 'walker']
  .flatMap((file) => Object.entries(require(`./${file}.js`)))
  .map(([name, value]) => `const ${name} = ${typeof value === 'function' ? value : JSON.stringify(value)};`).join('\n');

const modules = fs.readdirSync('../../../internal/api/ui/page', { recursive: true, encoding: 'utf8' }).filter((name) => /^(?!vendor).*\.js$/.test(name));

/** @param {import('playwright-core').Browser} chrome @param {string[]} args */
async function walkAll(chrome, [url, test, first, count]) {
  await new Member((path, options) => fetch(url + path, options)).setUp();
  const browser = await chrome.newBrowserCDPSession();
  const send = await openWindow(browser, await browser.send('Target.createBrowserContext'));
  await send('Page.enable');
  await send('Page.setBypassCSP', { enabled: true }); // for the requests to the test
  await send('Page.addScriptToEvaluateOnNewDocument', { source: `{ ${inPage}
    globalThis.outcome = new Walker(Number(location.search.slice(1)), '${test}').run(${JSON.stringify(modules)}); }` });
  const broken = [];
  let allWrites = 0;
  for (let seed = Number(first); seed < Number(first) + Number(count); seed++) {
    await send('Page.navigate', { url: `${url}/ui/?${seed}` });
    const { result, exceptionDetails } = await send('Runtime.evaluate', { expression: 'outcome', awaitPromise: true, returnByValue: true });
    if (exceptionDetails) throw new Error(`seed ${seed}: ${exceptionDetails.exception.description}`);
    const { fault, story, writes } = result.value;
    allWrites += writes;
    if (!fault) continue;
    console.log(`${story}\nseed ${seed}: ${fault}\n`);
    broken.push(seed);
  }
  console.log(`${count} walks, in which the page sent ${allWrites} writes`);
  if (!broken.length) return;
  console.log(`laws were broken; repeat with PANDO_TEST_WALKS=1 PANDO_TEST_SEED=${broken.join(' or ')}`);
  process.exitCode = 1;
}

launch().then((chrome) => walkAll(chrome, process.argv.slice(2)).finally(() => chrome.close()));
