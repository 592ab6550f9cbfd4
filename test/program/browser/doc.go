// Package browser uses the page below /ui/ as people do, in a real browser: each test starts servers, and one of the journeys in
// this folder goes through the page. It needs Debian's chromium-headless-shell and nodejs, and npm's playwright-core (test/harness/install/install.sh).
// PANDO_TEST_PICTURES=DIR keeps the pictures that the manual shows (make pictures).
package browser
