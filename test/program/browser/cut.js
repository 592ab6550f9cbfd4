// The network is cut during an import and during an undo, behind a proxy that adds a prefix. After a request
// for the test's path /cut, the proxy passes two more writes on, and loses the second response and all
// that follows. /heal ends the cut.
const assert = require('node:assert/strict');
const { manyKeys, runCases } = require('./cases.js');
const { ask3 } = require('./page.js');
const { remove } = require('./past.js');

/** @typedef {import('./cases.js').Actor} Actor */

// cutShort presses the button that writes. It returns how many keys the page says that it has written.
/** @param {Actor} actor @param {string} button @param {RegExp} report */
async function cutShort({ page, control, click, sees }, button, report) {
  await fetch(control + '/cut');
  await click(button);
  const text = await page.getByText(report).innerText();
  await sees('not live');
  await fetch(control + '/heal');
  await sees(/^live$/);
  return Number(report.exec(text)?.[1]);
}

/** @param {Actor} actor */
async function duringAnImport(actor) {
  const { other, v3, show, click, sees, preview, listed } = actor;
  const [total, perWrite] = v3 ? [300, 128] : [5, 1];
  await other.write('/import/old', '1');
  await show('/import/');
  await listed('old 1').waitFor();
  await preview(manyKeys(total));
  const reported = await cutShort(actor, `Write ${total} keys`, /outcome is unknown.* (\d+) keys? \w+ written, and perhaps more/);
  assert.deepEqual([reported, await other.count('/import')], [perWrite, 1 + 2 * perWrite]);
  await click('Show what would change');
  await click(`Write ${total - 2 * perWrite} keys`);
  await sees(/^\d+ keys were written\.$/);
  assert.equal(await other.count('/import'), 1 + total);
}

/** @param {Actor} actor */
async function duringAnUndo(actor) {
  const { url, other, v3, show, click, sees, unfold, undo, confirm } = actor;
  await other.write('/undo/stays', '1');
  await other.fill('/undo/d', 300);
  await (v3 ? ask3(url, 'kv/deleterange', { key: btoa('/undo/d/'), range_end: btoa('/undo/d0') }) : remove(url, '/undo/d'));
  await show('/undo/');
  await unfold();
  await undo('removed');
  await sees('300 to bring back');
  const reported = await cutShort(actor, 'Make 300 changes', /outcome is unknown.* (\d+) of 300 changes were made, and perhaps more/);
  assert.deepEqual([reported, await other.count('/undo/d')], [128, 256]);
  await click(/^(Refresh|Show newer changes)/);
  await click('Show more');
  await undo('removed');
  await confirm('44 changes were made.');
  assert.equal(await other.count('/undo/d'), 300);
}

runCases([duringAnImport, duringAnUndo]);
