// Package memorylaw checks that no random mix of accepted requests ends a member or its restart.
//
// Three members run in control groups with little memory, and with default limits. In each round, a
// few clients write at once, each through any member. They fill the memory with keys of both APIs,
// attach keys to leases, share directories, let keys come and go, delete them, and let them expire.
// Names and values are short or long. Many watchers follow the keys at any member. A client stops at
// its first refusal. After each round, these statements must be true:
//
//   - Every member runs.
//   - A member that is killed starts again, and catches up.
//   - Each watcher has got its events in order.
//
// The first round fills the memory, so that the other rounds meet a full cluster. Two more tests have the
// mixes that leave the least memory free.
//
// PANDO_TEST_SEED selects the rounds. PANDO_TEST_MEMORY_MIB is each member's memory, 128 by default.
// PANDO_TEST_MEMORY_TIME, a Go duration, adds rounds until that time is over. The test needs root.
package memorylaw
