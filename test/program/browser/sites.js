// The overview shows each member's site, and says that the quorum depends on one site.
const { journey, openManual } = require('./page.js');

journey({}, async (page, url, distant) => {
  await page.goto(url + '/ui/#cluster');
  await page.getByRole('columnheader', { name: 'site' }).waitFor();
  await page.getByRole('row', { name: new RegExp(`^${distant} .* oslo .*avoids leading`) }).waitFor();
  const problem = page.getByRole('alert').getByRole('listitem').filter({ hasText: 'The loss of site "fra" would cost the quorum' });
  const manual = await openManual(problem.getByRole('link', { name: 'What to do' }));
  await manual.getByRole('heading', { name: 'Sites', exact: true }).waitFor();
});
