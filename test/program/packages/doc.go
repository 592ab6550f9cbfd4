// Package packages looks into what `make release` makes: versions, files, scripts, and that two runs make the same bytes.
//
// If the installed Go lacks known security fixes, a release build requests a newer Go, and fails if it
// cannot get one. The test of that step uses a fake go command, and downloads nothing.
//
// The tests of `make check-tag`, of the release's text and of the workflows are quick, and run in `make test-short`.
package packages
