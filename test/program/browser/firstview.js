// How long it takes from the address of a directory to its keys on the screen, in a window that has
// never seen the page. The bytes are those of all that the page loads, also behind the keys.
//
// The window is not one of Playwright's: those report each request and script to it, which takes
// as long as a fifth of the first view.
const { setTimeout: pause } = require('node:timers/promises');
const { launch, openWindow } = require('./page.js');

const loads = 21;

// observe runs in the page before all else, and makes the promise window.seen.
function observe() {
  const appears = (find) => new Promise((resolve) => {
    new MutationObserver((_, observer) => {
      if (!find()) return;
      observer.disconnect();
      resolve();
    }).observe(document, { childList: true, subtree: true });
  });
  window.seen = (async () => {
    await appears(() => document.querySelector('[title="/large/key00000"]'));
    // The keys are on the screen in the task after the frame that draws them.
    await new Promise((drawn) => { requestAnimationFrame(() => setTimeout(drawn)); });
    const ms = performance.now();
    await appears(() => document.body.textContent.includes('What happens here'));
    const files = performance.getEntries().filter((e) => e.name.includes('/ui/'));
    return { ms, bytes: files.reduce((sum, e) => sum + (e.encodedBodySize ?? 0), 0) };
  })();
}

// untilIdle waits until the browser uses less than a tenth of a processor. A new window keeps it
// busy for about a second, which is over before a person has entered an address.
async function untilIdle(browser) {
  for (let before = 0; ; await pause(200)) {
    const { processInfo } = await browser.send('SystemInfo.getProcessInfo');
    const seconds = processInfo.reduce((sum, p) => sum + p.cpuTime, 0);
    if (Math.abs(seconds - before) < 0.02) return;
    before = seconds;
  }
}

async function load(browser, url, idle) {
  const context = await browser.send('Target.createBrowserContext'); // with a cache of its own
  const send = await openWindow(browser, context);
  await send('Page.enable');
  await send('Page.addScriptToEvaluateOnNewDocument', { source: `(${observe})()` });
  if (idle) await untilIdle(browser);
  await send('Page.navigate', { url });
  const seen = { expression: 'window.seen', awaitPromise: true, returnByValue: true };
  const { result } = await send('Runtime.evaluate', seen);
  await browser.send('Target.disposeBrowserContext', context);
  return result.value;
}

// The arguments are the server's URL, and "idle" or "opening": the state of the window.
(async () => {
  const [url, state] = process.argv.slice(2);
  const chrome = await launch();
  const browser = await chrome.newBrowserCDPSession();
  const once = () => load(browser, url + '/ui/#/large', state === 'idle');
  await once(); // the browser's own start
  const all = [];
  while (all.length < loads) all.push(await once());
  await chrome.close();
  const ms = all.map((seen) => seen.ms).sort((a, b) => a - b);
  const median = ms[(loads - 1) / 2];
  console.log(JSON.stringify({ fastest: ms[0], median, slowest: ms.at(-1), bytes: all[0].bytes }));
})();
