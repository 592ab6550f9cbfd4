// How long it takes from the address of a directory to its keys on the screen, in a browser that has never seen the page: the fastest,
// the median and the slowest of 10 times. The bytes are those of all that the page loads, also behind the keys.
const { launch } = require('./page.js');

const loads = 10;

// Runs in the page before all else. The keys are on the screen in the task after the frame that draws them.
function waitForKeys() {
  new MutationObserver((_, observer) => {
    if (!document.querySelector('[title="/large/key00000"]')) return;
    observer.disconnect();
    requestAnimationFrame(() => setTimeout(() => console.info(window.shownAt = performance.now())));
  }).observe(document, { childList: true, subtree: true });
}

async function load(chrome, url) {
  const context = await chrome.newContext(); // with a cache of its own
  const page = await context.newPage();
  await page.addInitScript(waitForKeys);
  // Waiting inside the page would run Playwright's own scripts there, within the measured time.
  await Promise.all([page.waitForEvent('console', (m) => m.type() === 'info'), page.goto(url)]);
  await page.getByText('What happens here').waitFor();
  const seen = await page.evaluate(() => {
    const files = performance.getEntries().filter((e) => e.name.includes('/ui/'));
    return { ms: window.shownAt, bytes: files.reduce((sum, e) => sum + (e.encodedBodySize ?? 0), 0) };
  });
  await context.close();
  return seen;
}

(async () => {
  const chrome = await launch();
  await load(chrome, process.argv[2] + '/ui/#/large'); // the browser's own start
  const all = [];
  for (let i = 0; i < loads; i++) all.push(await load(chrome, process.argv[2] + '/ui/#/large'));
  await chrome.close();
  all.sort((a, b) => a.ms - b.ms);
  const median = (all[loads / 2 - 1].ms + all[loads / 2].ms) / 2;
  console.log(JSON.stringify({ fastest: all[0].ms, median, slowest: all.at(-1).ms, bytes: all[0].bytes }));
})();
