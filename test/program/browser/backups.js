// The overview says how old the backups are, or that they fail.
const { journey } = require('./page.js');

journey({}, async (page, url, line, problem) => {
  await page.goto(url + '/ui/#cluster');
  await page.getByText(new RegExp(`^Last backup: ${line}$`)).waitFor();
  if (!problem) return;
  await page.getByRole('listitem').filter({ hasText: problem }).getByRole('link', { name: 'What to do' }).click();
  await page.getByRole('heading', { name: 'Scheduled backups' }).waitFor();
});
