// A journey that waits in vain.
const { journey } = require('./page.js');

journey({}, async (page) => {
  await page.getByText('no such text').waitFor({ timeout: 100 });
});
