// Package streams has no code of its own. Its tests show how watches and calls of both APIs travel
// and end: chunks, compression, pings, members that are cut off, and stops.
//
// Each message of a stream has to be one HTTP chunk. Watches have to leave a member that is cut off
// from the cluster. A server that is stopping still responds to the writes that it has received.
//
// A watch from before the event history waits if nothing has happened to its keys, and never misses an
// event. To try more seeds of that law: go test -tags long -run QuietWatchLaw -count 20
package streams
