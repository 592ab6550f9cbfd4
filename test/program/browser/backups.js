// The overview says how old the backups are, or that they fail.
const { journey, openManual } = require('./page.js');

journey({}, async (page, url, line, problem) => {
  await page.goto(url + '/ui/#cluster');
  await page.getByText(new RegExp(`^Last backup: ${line}$`)).waitFor();
  if (!problem) return;
  const manual = await openManual(page.getByRole('listitem').filter({ hasText: problem }).getByRole('link', { name: 'What to do' }));
  await manual.getByRole('heading', { name: 'Scheduled backups' }).waitFor();
});
