// An element is clicked, and moves while the mouse button is down.
const assert = require('node:assert/strict');
const { journey } = require('./page.js');

journey({}, async (page, url) => {
  await page.goto(url + '/ui/#cluster');
  const summary = page.locator('summary', { hasText: 'Busiest clients' });
  await summary.evaluate((e) => e.addEventListener('mousedown', () => { e.style.marginTop = '200px'; }));
  await summary.click({ delay: 50 });
  assert.equal(await page.locator('details[open]', { has: summary }).count(), 1);
});
