// The page of a quarantined member shows no keys, and says why. So do those of the others.
const assert = require('node:assert/strict');
const { journey, openManual, leave } = require('./page.js');

journey({}, async (page, url, name, side) => {
  for (const place of ['#/k', '#v3=k']) {
    await leave(page, url);
    await page.goto(`${url}/ui/${place}`);
    await page.getByRole('link', { name: `${name} is quarantined` }).waitFor();
    const refusal = page.getByRole('alert').getByText(/^this member.* (damaged|differs)/);
    await (side === 'own' ? refusal : page.getByLabel('Value', { exact: true })).waitFor();
    assert.equal(await page.getByRole('treeitem').count(), side === 'own' ? 0 : 1);
    assert.doesNotMatch(await page.locator('body').innerText(), /There are no/);
  }
  await page.getByRole('link', { name: `${name} is quarantined` }).click();
  await page.getByRole('row', { name: new RegExp(`^${name} .* quarantined`) }).waitFor();
  await page.getByText(`Alarms: CORRUPT on ${name}`).waitFor();
  const manual = await openManual(page.getByRole('listitem').filter({ hasText: 'is quarantined.' }).getByRole('link', { name: 'What to do' }));
  await manual.getByRole('heading', { name: 'Members differ' }).waitFor();
});
