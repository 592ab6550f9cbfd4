// The page carries out the cases of ../copies, whose test then checks the keys. The arguments are the API,
// and the actions in JSON.
const assert = require('node:assert/strict');
const { actorOf } = require('./cases.js');
const { journey, leave } = require('./page.js');

/**
 * @typedef {import('./cases.js').Actor} Actor
 * @typedef {{Name: string, Verb: string, Dir: string, To: string, File: string, Before: number, Refused: boolean}} Action
 */

// undo takes back all changes of a directory from an index on. It returns whether all steps were made.
/** @param {Actor} actor @param {Action} action */
async function undo({ page, v3, dialog, click, unfold, confirm }, { Dir, Before }) {
  await unfold();
  await click(`Undo ${v3 ? 'revision' : 'index'} ${Before}:`);
  await dialog.getByText(/Nothing would change|\d to /).waitFor();
  for (const choice of await dialog.getByLabel(v3 ? Dir + '/*' : Dir, { exact: true }).all()) await choice.check();
  const outcome = /changes? (was|were) made/;
  await confirm(outcome);
  return !/\d of \d/.test(await page.getByText(outcome).innerText());
}

// transfer copies or imports. It returns whether the preview has accepted that.
/** @param {Actor} actor @param {Action} action */
async function transfer({ dialog, click }, { Verb, To, File }) {
  await click(Verb === 'copy' ? 'Copy' : 'Import');
  if (To) await dialog.getByLabel('To', { exact: true }).fill(To);
  else await dialog.getByLabel('File').setInputFiles(File);
  await click('Show what would change');
  await dialog.locator('[role=alert], [role=status]').waitFor();
  if (await dialog.getByRole('alert').count()) return false;
  await dialog.locator('.primary').press('Enter');
  await dialog.waitFor({ state: 'detached' });
  return true;
}

journey({}, async (page, url, api, actions) => {
  const actor = actorOf(page, url, api, '');
  for (const action of /** @type {Action[]} */ (JSON.parse(actions))) {
    console.log(action.Name);
    await leave(page, url);
    await actor.show(action.Dir + '/');
    assert.equal(await (action.Verb === 'undo' ? undo : transfer)(actor, action), !action.Refused, action.Name);
  }
});
