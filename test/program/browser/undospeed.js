// Measures an undo of 5,000 v2 keys on the page and with `pando undo`. The argument is the binary.
const { execFileSync } = require('node:child_process');
const { journey } = require('./page.js');
const { remove, userOf } = require('./past.js');

journey({}, async (page, url, binary) => {
  const { open, undo, click, sees } = userOf(page, url);
  page.setDefaultTimeout(0);
  /** @param {() => unknown} work */
  async function seconds(work) {
    const begun = performance.now();
    await work();
    return (performance.now() - begun) / 1000;
  }
  const { modifiedIndex } = await remove(url, '/large');
  const command = await seconds(() => (
    execFileSync(binary, ['undo', '--endpoints', url, '--before', String(modifiedIndex), '--yes', '/large'], { stdio: 'pipe' })));
  await remove(url, '/large');
  await open('/large');
  const preview = await seconds(() => undo('directory removed').then(() => sees('5000 to bring back')));
  const writes = await seconds(() => click('Make 5000 changes').then(() => page.locator('dialog').waitFor({ state: 'detached' })));
  await sees('5000 changes were made.');
  console.log(JSON.stringify({ command, preview, writes }));
});
