// Package raw has no code of its own. Its tests run /v2/raw on real servers: under the same guards
// as /v2/keys, on every kind of connection, with curl, BusyBox and Pando's client, and under faults.
//
// A curl loop that follows a key has to end up with the latest value after kills and a restore. BusyBox
// and `get --wait` wait for changes too.
package raw
