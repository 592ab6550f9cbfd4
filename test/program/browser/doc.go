// Package browser uses the page below /ui/ as people do, in a real browser: each test starts servers, and one of the journeys in
// this folder goes through the page. It needs Node.js 26, Debian's chromium-headless-shell and npm's
// playwright-core; test/harness/install/install.sh installs the last two.
// PANDO_TEST_PICTURES=DIR keeps the pictures that the manual shows (make pictures).
//
// PANDO_TEST_PAGE_DELAY is a number of milliseconds, such as 300. The tests then delay the requests and
// effects of the page at random by up to that time, to find races.
//
// TestRandomWalks belongs to a release's tests. It clicks and types at random on a bad connection, and
// checks the laws in random/laws.js and random/settled.js. PANDO_TEST_WALKS is the number of walks (20),
// and PANDO_TEST_SEED is the seed of the first. A seed repeats the choices, but not the moments at which
// the events of a watch arrive, so a fault may need a few runs to show again.
package browser
