// What the journeys share: a browser with one page, which has to behave.
const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const { setTimeout: sleep } = require('node:timers/promises');
const { stripVTControlCharacters } = require('node:util');
const { chromium } = require('playwright-core');

/** @typedef {import('playwright-core').Page} Page */

// patience only ends a wait that would never succeed. It is server.Patience, in milliseconds.
const patience = 60000;

// browser is the first Chromium in PATH. The headless shell takes less processor time.
function browser() {
  for (const dir of process.env.PATH?.split(':') ?? []) {
    for (const name of ['chromium-headless-shell', 'chromium', 'chromium-browser', 'google-chrome']) {
      if (fs.existsSync(path.join(dir, name))) return path.join(dir, name);
    }
  }
  throw new Error('there is no chromium in PATH');
}

// launch starts a browser for which all names that end with .test are this machine.
function launch() {
  const flags = ['--no-proxy-server', '--host-resolver-rules=MAP *.test 127.0.0.1'];
  return chromium.launch({ executablePath: browser(), args: process.getuid?.() === 0 ? ['--no-sandbox', ...flags] : flags });
}

// openWindow returns a function that sends a DevTools command to a new window, one at a time.
// Unlike Playwright's pages, the window does not report each request, which takes processor time.
/**
 * @param {import('playwright-core').CDPSession} browser @param {object} [context]
 * @returns {Promise<(method: string, params?: object) => Promise<any>>}
 */
async function openWindow(browser, context) {
  const blank = { ...context, url: 'about:blank', width: 1280, height: 860 };
  const target = await browser.send('Target.createTarget', blank);
  const session = await browser.send('Target.attachToTarget', target);
  return (method, params) => new Promise((resolve, reject) => {
    browser.on('Target.receivedMessageFromTarget', function receive({ message }) {
      const { id, result, error } = JSON.parse(message);
      if (!id) return;
      browser.off('Target.receivedMessageFromTarget', receive);
      if (error) reject(new Error(`${method}: ${error.message}`));
      else resolve(result);
    });
    const message = JSON.stringify({ id: 1, method, params });
    browser.send('Target.sendMessageToTarget', { ...session, message }).catch(reject);
  });
}

// keepClicks sends the release of the mouse button to the element on which it was pressed. Without
// that, a click is lost if something that loads above the element moves it in between.
/** @param {Page} page */
const keepClicks = (page) => page.addInitScript(() => globalThis.addEventListener(
  'pointerdown', (event) => /** @type {Element} */ (event.target).setPointerCapture(event.pointerId), true));

// delayAtRandom delays some of the page's requests, responses and effects by up to so many
// milliseconds. That brings out the races that otherwise need a busy machine.
/** @param {Page} page @param {number} most */
const delayAtRandom = (page, most) => page.addInitScript((ms) => {
  const { fetch: send, setTimeout: later } = globalThis;
  const delay = () => (Math.random() < 0.3 ? Math.random() * ms : 0);
  const pause = () => new Promise((resolve) => { later(resolve, delay()); });
  globalThis.fetch = (...request) => pause().then(() => send(...request)).finally(pause);
  // Preact runs its effects from a timer without a time.
  Object.assign(globalThis, { setTimeout: (/** @type {() => void} */ run, time = delay()) => later(run, time) });
}, most);

// inOneLine says what has failed, and at which lines of the journey.
/** @param {Error} error */
function inOneLine({ message, stack = '' }) {
  const places = stack.split(__dirname + path.sep).slice(1).flatMap((rest) => /^\w+\.js:\d+/.exec(rest) ?? []);
  return `at ${places.join(', ')}: ${stripVTControlCharacters(message).replace(/\s+/g, ' ').slice(0, 600)}`;
}

// journey opens the page at the URL that the test has given, goes through it, and then looks at what the page has done on the
// way: no mistake in the console, nothing that the policy forbids, no request to another host.
// If it fails, it ends its output with the reason.
/**
 * @param {import('playwright-core').BrowserContextOptions} options
 * @param {(page: Page, url: string, ...more: string[]) => Promise<void>} walk
 */
async function journey(options, walk) {
  const [url, ...more] = process.argv.slice(2);
  const chrome = await launch();
  const page = await chrome.newPage({ viewport: { width: 1100, height: 700 }, ...options });
  page.setDefaultTimeout(patience);
  /** @type {unknown[]} */
  const wrong = [];
  // The console names each answer that is a refusal; those are the page's to handle.
  page.on('console', (m) => m.type() === 'error' && !m.text().startsWith('Failed to load resource') && wrong.push(m.text()));
  page.on('pageerror', (e) => wrong.push(e.stack || String(e)));
  page.on('request', (r) => /^(blob:|data:)/.test(r.url()) || r.url().startsWith(url + '/') || wrong.push('asked ' + r.url()));
  try {
    await keepClicks(page);
    if (process.env.PANDO_TEST_PAGE_DELAY) await delayAtRandom(page, Number(process.env.PANDO_TEST_PAGE_DELAY));
    await page.goto(url + '/ui/');
    await walk(page, url, ...more);
    assert.deepEqual(wrong, []);
  } catch (error) {
    console.log(await page.locator('body').ariaSnapshot().catch(() => 'no page'));
    console.log(error);
    console.log(inOneLine(error));
    process.exitCode = 1;
  } finally {
    await chrome.close();
  }
}

// leave closes the page, so that the next address loads it anew. It stays on the same origin:
// Chromium may fetch the page's icon from the next document, and about:blank is not allowed to.
/** @param {Page} page @param {string} url */
const leave = (page, url) => page.goto(url + '/ui/manual/');

// openManual clicks a link to the manual, and returns the tab that it opens.
/** @param {import('playwright-core').Locator} link */
async function openManual(link) {
  const [tab] = await Promise.all([link.page().context().waitForEvent('page', { timeout: patience }), link.click()]);
  tab.setDefaultTimeout(patience);
  return tab;
}

const pictures = process.env.PANDO_TEST_PICTURES; // the directory for them, if somebody wants any (make pictures)

// picture keeps what the page looks like now.
/** @param {Page} page @param {string} name */
async function picture(page, name) {
  if (pictures) await page.screenshot({ path: path.join(pictures, name + '.png'), animations: 'disabled', caret: 'initial' });
}

// scene keeps a picture if the manual has it: its name then begins with "ui". Each has to fit on a phone.
// With PANDO_TEST_ALL_PICTURES, each is kept wide and narrow, light and dark.
/** @param {Page} page @param {string} name */
async function scene(page, name) {
  const all = !!process.env.PANDO_TEST_ALL_PICTURES;
  const phone = { width: 375, height: 700 };
  await page.locator('.find :focus, summary:focus').evaluateAll((focused) => focused.forEach((e) => e.blur()));
  await page.mouse.move(0, 0);
  if (name.startsWith('ui')) await picture(page, name);
  for (const size of [phone, page.viewportSize() ?? phone]) {
    await page.setViewportSize(size);
    const tooWide = await page.locator('html, section, dialog').evaluateAll(
      (parts) => parts.some((e) => e.scrollWidth > e.clientWidth));
    assert.ok(!tooWide, `${name} does not fit into ${size.width} px`);
    for (const colorScheme of all ? /** @type {const} */ (['dark', 'light']) : []) {
      await page.emulateMedia({ colorScheme });
      await picture(page, `${name}-${size.width}-${colorScheme}`);
    }
  }
}

// downloaded clicks a button, and returns the bytes of the file that the page hands over.
/** @param {Page} page @param {string} button */
async function downloaded(page, button) {
  const file = page.waitForEvent('download');
  await page.getByRole('button', { name: button }).click();
  return fs.readFileSync(await (await file).path());
}

// hold keeps the page's next request to a URL from the server. It runs start(), which causes that
// request, and then meanwhile(), before it lets the request go on.
/** @param {Page} page @param {string | RegExp} pattern @param {() => unknown} start @param {() => unknown} meanwhile */
async function hold(page, pattern, start, meanwhile) {
  const route = await intercept(page, pattern, start);
  await meanwhile();
  await route.continue();
}

// holdResponse is hold for a request that the server has already answered.
/** @type {typeof hold} */
async function holdResponse(page, pattern, start, meanwhile) {
  const route = await intercept(page, pattern, start);
  const response = await route.fetch();
  await meanwhile();
  await route.fulfill({ response });
}

// intercept runs start(), and returns the page's next request to a URL before it is sent.
/** @type {(page: Page, pattern: string | RegExp, start: () => unknown) => Promise<import('playwright-core').Route>} */
async function intercept(page, pattern, start) {
  const { promise: held, resolve: arrived } = Promise.withResolvers();
  await page.route(pattern, arrived, { times: 1 });
  await start();
  const late = sleep(patience, null, { ref: false }).then(() => assert.fail(`the page has not asked for ${pattern}`));
  return Promise.race([held, late]);
}

// mistype tries to sign in as root with a wrong password, and gives up. Bob is signed in.
/** @param {Page} page */
async function mistype(page) {
  await page.getByRole('button', { name: 'bob' }).click();
  await page.getByLabel('Name', { exact: true }).fill('root');
  await page.getByLabel('Password').fill('wrong');
  await page.keyboard.press('Enter');
  await page.getByText('Wrong name or password').waitFor();
  await page.getByRole('button', { name: 'Cancel' }).click();
}

// put writes a key as another client would.
/** @param {string} url @param {string} key @param {Record<string, string>} fields */
async function put(url, key, fields) {
  const response = await fetch(`${url}/v2/keys${key}`, { method: 'PUT', body: new URLSearchParams(fields) });
  assert.ok(response.ok, `PUT ${key}: ${response.status}`);
  return (await response.json()).node;
}

/** @param {string} url @param {string} key */
async function get(url, key, query = '') {
  return (await (await fetch(`${url}/v2/keys${key}${query}`)).json()).node;
}

// ask3 asks the v3 API, in JSON; token is for one with users.
/** @param {string} url @param {string} path @param {object} body @param {string} [token] */
async function ask3(url, path, body, token) {
  /** @type {RequestInit} */
  const options = { method: 'POST', body: JSON.stringify(body), headers: token ? { Authorization: token } : {} };
  const response = await fetch(`${url}/v3/${path}`, options);
  assert.ok(response.ok, `${path}: ${response.status}`);
  return response.json();
}

/** @param {string} url @param {string} key @param {string} value @param {number} [lease] */
const put3 = (url, key, value, lease) => ask3(url, 'kv/put', { key: btoa(key), value: btoa(value), lease });

/** @param {string} url @param {string} key @param {string} [token] */
async function get3(url, key, token) {
  const { kvs } = await ask3(url, 'kv/range', { key: btoa(key) }, token);
  return kvs && { ...kvs[0], text: atob(kvs[0].value ?? '') };
}

// watchers waits until the server has so many waiting watches.
/** @param {string} url @param {number} count */
async function watchers(url, count) {
  let text = '';
  for (const end = Date.now() + patience; Date.now() < end; await sleep(50)) {
    text = /^pando_watchers .*$/m.exec(await (await fetch(url + '/metrics')).text())?.[0] ?? '';
    if (text === `pando_watchers ${count}`) return;
  }
  assert.fail(`${text}, not ${count}`);
}

// fact waits until a group of the overview has a value under a name.
/** @type {(page: Page, group: string, name: string, value: RegExp) => Promise<void>} */
const fact = (page, group, name, value) => (
  page.getByRole('group', { name: group }).locator(`dt:text-is("${name}") + dd`).filter({ hasText: value }).waitFor());

// until does something again and again, until the page shows an element.
/** @param {import('playwright-core').Locator} element @param {() => Promise<unknown>} action */
async function until(element, action) {
  let waiting = true;
  const shown = element.waitFor().finally(() => { waiting = false; });
  await Promise.all([shown, (async () => { while (waiting) await action(); })()]);
}

module.exports = {
  launch, openWindow, journey, leave, openManual, scene, pictures, downloaded, hold, holdResponse, intercept, mistype, fact, until,
  put, get, ask3, put3, get3, watchers,
};
