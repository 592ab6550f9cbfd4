// Package binaries has one test, which builds the earlier releases and the server with faults. The
// Makefile runs that test before the long suites, to fill the cache. Otherwise a suite would build a
// binary on a busy machine, while its cluster waits.
package binaries
