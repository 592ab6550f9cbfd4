// Package ports runs the portable build, and the build for arm64 under QEMU, together with the
// normal build. It cannot show how another kernel, file system or processor behaves.
//
// `make test-ports` links the program for macOS and FreeBSD, and compiles the short tests for macOS.
// The build tag portable selects the code of those systems on Linux. That build has to pass the
// conformance cases and the tests of kill -9 and locks, and to form a cluster. Both that build and the
// build for arm64 exchange a data directory with the normal build.
package ports
