// Package followlaw checks that the commands which follow a directory end up with its keys. It starts
// mirror with and without --prune, watch --forever, exec-watch --serial, and an exec-watch whose
// runs are slower than the writes. It then makes random changes to a few names, while it pauses the commands,
// drops the history, and kills and restores servers. After each disturbance, these statements must come true:
//
//   - A mirror has each visible key with its value, and the copy expires exactly if the key does. With
//     --prune it has no other keys.
//   - Replaying the events of watch, or the runs of exec-watch, gives the source's keys and values.
//
// Each history begins with bursts of transactions, while the commands are paused or the destination is down.
// Each copy must get every value in the source's order, and each v3 transaction in one revision.
//
// Only one failure is allowed: without --prune, a v2 mirror exits if an old copy is of the wrong kind.
// The test then removes the copies, and starts that mirror again.
//
// The test makes no change that gives a key an expiry without an event in the followed API. So it
// refreshes only keys that have a TTL, and changes no directory's TTL while v3 is followed.
//
// One seed makes two histories for each API. One of the two has three members at the source, one has
// restricted users, one has TLS, and one has a share. Between them they meet each disturbance. PANDO_TEST_FOLLOW_TIME,
// a Go duration, goes on with the following seeds.
package followlaw
