// A person with a certificate of `pando cert` uses the page of a cluster that was made with --init.
// The last arguments are the directory of the certificate, and the name of a read replica whose own
// is not renewed.
const path = require('node:path');
const { journey } = require('./page.js');
const { userOf } = require('./past.js');

const [origin, dir] = process.argv.slice(2);
const clientCertificates = [{ origin, certPath: path.join(dir, 'root.crt'), keyPath: path.join(dir, 'root.key') }];

journey({ clientCertificates, ignoreHTTPSErrors: true }, async (page, url, _, replica) => {
  const { rows, click, open, undo, confirm } = userOf(page, url);
  await page.goto(url + '/ui/#cluster');
  await page.locator('header').getByRole('button', { name: 'root' }).waitFor();
  await page.getByRole('row', { name: replica }).getByText('read replica').waitFor();
  await page.getByRole('alert').getByText(`The certificate of ${replica} expires in 19 d`).waitFor();
  await page.getByText('Busiest clients', { exact: true }).click();
  await page.getByRole('table', { name: 'Busiest clients' }).waitFor();

  for (const home of ['', 'v3=']) {
    await page.goto(`${url}/ui/#${home}/x`);
    await click('Create it');
    await page.getByRole('dialog').getByRole('button', { name: 'Create' }).click();
    await page.getByRole('treeitem', { name: 'x', exact: true }).waitFor();
    await open(home + '/x');
    await rows.first().getByText('root').waitFor();
    await undo('root');
    await confirm('1 change was made.');
    await page.getByText('This key was removed.').waitFor(); // which the watch has told
  }

  // Without a leader, v3 does not say who the user is. The warnings matter most then.
  await page.route('**/v3/auth/status', (route) => route.fulfill({ status: 503, json: { message: 'no leader' } }));
  const overview = await page.evaluate(async () => (await fetch('cluster.json')).json());
  await page.route('**/cluster.json', (route) => route.fulfill({ json: { ...overview, leader: '' } }));
  await page.reload();
  await page.getByRole('link', { name: 'Cluster' }).click();
  await page.getByRole('group', { name: 'Recent warnings' }).locator('ol').waitFor({ state: 'attached' });
});
