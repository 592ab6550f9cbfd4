// A restart ends the token of a v3 user, whose name and password still hold. The argument is the URL
// that controls the server.
const { journey, leave } = require('./page.js');
const { userOf } = require('./past.js');

journey({}, async (page, url, control) => {
  const { dialog, go, sees, signIn } = userOf(page, url);
  await leave(page, url);
  await page.route('**/syntax.js', (route) => route.abort()); // as if the server had stopped before the editor got its colours
  await go('v3=/k');
  await signIn('root', 'r');
  await sees(/^live$/);
  await fetch(control + '/stop');
  await fetch(control + '/start');
  await dialog.getByText('Your session has ended. A restart of the server').waitFor();
  await signIn('root', 'r');
  await sees(/^live$/);
});
