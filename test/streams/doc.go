// Package streams has no code of its own. Its tests show how watches and calls of both APIs travel
// and end: chunks, compression, pings, members that are cut off, and stops.
package streams
