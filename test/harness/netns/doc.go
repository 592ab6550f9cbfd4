// Package netns gives the tests of a package a network of their own, in which every port is free: for those that need
// ports that are fixed, because a recorded data directory or a file that users get names them. Nothing from outside can
// be reached there, and nobody outside can be.
//
//	func TestMain(m *testing.M) { os.Exit(netns.Run(m)) }
//
// All processes that the tests start are in there as well.
package netns
