// Short journeys through the page's less usual states. Each has keys of its own, and starts at an
// empty tab.
const assert = require('node:assert/strict');
const { ask3, get, get3, hold, journey, leave, put, put3 } = require('./page.js');

const button = (page, name) => page.getByRole('button', { name, exact: true });
const editor = (page) => page.getByLabel('Value', { exact: true });

// fill writes 101 v3 keys in one transaction: one more than a listing asks for at first.
const fill = (url, prefix) => ask3(url, 'kv/txn', {
  success: Array.from({ length: 101 }, (_, i) => ({ request_put: { key: btoa(prefix + i) } })),
});

// The address changes right after the first render, before the browser has drawn anything.
async function addressChangesAtOnce(page, url) {
  await page.addInitScript(() => document.addEventListener('DOMContentLoaded', () => {
    if (document.location.search) document.location.hash = '#cluster';
  }));
  await page.goto(`${url}/ui/?at-once`);
  await page.getByRole('heading', { name: 'Members' }).waitFor();
}

async function createMissingKey(page, url) {
  for (const [hash, read] of [['#', get], ['#v3=', get3]]) {
    await page.goto(`${url}/ui/${hash}/missing`);
    await button(page, 'Create it').click();
    await button(page, 'Create').click();
    await button(page, 'Download').waitFor();
    assert.ok(await read(url, '/missing'));
  }
}

async function typeDuringSave(page, url) {
  await put(url, '/typed', { value: '' });
  await page.goto(`${url}/ui/#/typed`);
  await editor(page).fill('one');
  await hold(page, /typed\?prevIndex/,
    () => editor(page).press('Control+s'), () => editor(page).fill('one two'));
  await page.getByText(/^Saved/).waitFor();
  assert.equal(await editor(page).inputValue(), 'one two');
}

async function conflictIsTakenBack(page, url) {
  await put(url, '/shared', { value: 'first' });
  await page.goto(`${url}/ui/#/shared`);
  await editor(page).fill('mine');
  await put(url, '/shared', { value: 'theirs' });
  await button(page, 'Save mine').waitFor();
  await put(url, '/shared', { value: 'first' });
  await button(page, 'Save').click();
  await page.getByText('Saved.').waitFor();
}

async function serviceRegistersAgain(page, url) {
  await put(url, '/web', { value: 'up' });
  await page.goto(`${url}/ui/#/web`);
  await editor(page).waitFor();
  await fetch(`${url}/v2/keys/web`, { method: 'DELETE' });
  await page.getByText('This key was removed.').waitFor();
  await put(url, '/web', { value: 'up' });
  await page.getByText('This key was removed.').waitFor({ state: 'detached' });
}

async function letterWrapsAround(page, url) {
  for (const key of ['/apple', '/zebra']) await put(url, key, { value: '' });
  await page.goto(`${url}/ui/#/zebra`);
  await page.locator('.active', { hasText: 'zebra' }).waitFor();
  await page.getByRole('tree').press('a');
  await page.locator('.active', { hasText: 'apple' }).waitFor();
}

async function loadingIsNotEmpty(page, url) {
  await hold(page, '**/v2/keys/?limit*', () => page.goto(`${url}/ui/`), async () => {
    await page.getByRole('tree').waitFor();
    assert.equal(await page.getByText('There are no keys to show.').count(), 0);
  });
}

// A listing ends after 20 requests, so the size of the 20th large directory is unknown.
async function unknownCountStaysBlank(page, url) {
  for (let dir = 10; dir < 31; dir++) await fill(url, `/wide/${dir}/`);
  await page.goto(`${url}/ui/#v3=/wide/*`);
  await page.getByText('What happens here').waitFor();
  await page.getByText('live', { exact: true }).waitFor();
  await put3(url, '/wide/29/new', '');
  await page.getByRole('treeitem', { name: 'wide/ 2122' }).waitFor();
  assert.doesNotMatch(await page.getByRole('tree').textContent(), /NaN/);
}

async function burstIsDrawnTogether(page, url) {
  await page.goto(`${url}/ui/#v3=/burst/*`);
  await page.getByText('This directory is empty.').waitFor();
  await page.evaluate(() => {
    window.renders = 0;
    const all = { childList: true, characterData: true, subtree: true };
    new MutationObserver(() => window.renders++).observe(document.querySelector('main'), all);
  });
  await fill(url, '/burst/');
  await page.getByRole('treeitem', { name: 'burst/ 101' }).waitFor();
  const renders = await page.evaluate(() => window.renders);
  assert.ok(renders < 10, `${renders} renders for one transaction`);
}

async function phoneReachesImport(page, url) {
  await page.setViewportSize({ width: 375, height: 667 });
  await page.goto(`${url}/ui/`);
  await button(page, 'Import').waitFor();
}

async function authenticationIsOff(page, url) {
  for (const home of ['#', '#v3']) {
    await leave(page, url);
    await page.goto(`${url}/ui/${home}`);
    await button(page, 'Sign in').click();
    await page.getByRole('heading', { name: 'Authentication is off' }).waitFor();
    assert.equal(await page.getByLabel('Password').count(), 0);
    const asked = await page.evaluate(() => performance.getEntries().map((entry) => entry.name));
    assert.deepEqual(asked.filter((name) => /auth|access|lease/.test(name)), []);
    await page.keyboard.press('Escape');
    await page.getByRole('link', { name: 'Access' }).click();
    await page.getByText(`${home === '#' ? 'v2' : 'v3'} has no passwords, so anybody may read and write its keys.`).waitFor();
    await page.getByRole('row', { name: /^root .*nobody/ }).waitFor();
  }
}

async function overviewAtFirstLook(page, url) {
  await page.goto(`${url}/ui/#cluster`);
  const line = page.getByRole('img', { name: /^Memory/ }).locator('polyline');
  assert.ok(await line.evaluate((el) => el.getTotalLength()) > 0, 'the plot is empty');
  await page.getByText(/^\d+ \([\d.]+ (bytes|KiB)\)$/).waitFor();
}

journey({}, async (page, url) => {
  page.on('dialog', (question) => question.accept()); // about unsaved text
  const failures = [];
  for (const corner of [
    createMissingKey, typeDuringSave, conflictIsTakenBack, serviceRegistersAgain, letterWrapsAround,
    loadingIsNotEmpty, unknownCountStaysBlank, burstIsDrawnTogether, phoneReachesImport,
    authenticationIsOff, overviewAtFirstLook, addressChangesAtOnce,
  ]) {
    await leave(page, url);
    await corner(page, url).catch((error) => failures.push(`${corner.name}: ${error.message}`));
  }
  assert.equal(failures.length, 0, failures.join('\n'));
});
