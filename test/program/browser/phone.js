// On a phone, the start page can show its values, and the cluster's headings differ in size.
const assert = require('node:assert/strict');
const { journey, leave, put, put3, scene } = require('./page.js');

journey({ viewport: { width: 375, height: 700 } }, async (page, url) => {
  await put(url, '/greeting', { value: 'hello', ttl: '6000' });
  await put3(url, 'greeting', 'hello');
  const contents = page.getByRole('table', { name: 'Contents' });
  for (const api of ['v2', 'v3']) {
    await leave(page, url);
    await page.goto(`${url}/ui/#${api === 'v3' ? api : ''}`);
    await contents.getByRole('link', { name: 'greeting' }).waitFor();
    assert.deepEqual(await contents.getByRole('columnheader').allInnerTexts(), ['Show values']);
    await scene(page, `start-${api}`);
    await contents.getByRole('button', { name: 'Show values' }).click();
    await contents.getByText('hello').waitFor();
    assert.equal(await contents.getByRole('columnheader').count(), 0);
    await scene(page, `values-${api}`);
  }

  await page.getByRole('link', { name: 'Cluster', exact: true }).click();
  const [first, second] = await Promise.all(['Cluster', 'Members'].map((name) => (
    page.getByRole('heading', { name, exact: true }).evaluate((e) => parseFloat(globalThis.getComputedStyle(e).fontSize)))));
  assert.ok(second < first, `the headings have ${first} and ${second} px`);
  await page.getByRole('heading', { name: /^This member/ }).waitFor();
  await scene(page, 'headings');
});
