// Package virtual runs whole members in one process, on the clock of testing/synctest and a network in
// memory. It covers what the simulation in package raft cannot see: the transport and its admission of
// peers, the roll call, the fork and founding guards, quarantine, and the leader's duties. The random lives
// also feed the checker of the guarantees, package history.
//
// In a life, the members go through random network cuts, restarts, replacements, nearly full disks and
// quarantine, in which a member stops serving keys because its data is not trusted. The test then ends
// the faults on a majority of the members. Those members have to accept writes, and to expire TTLs and
// leases.
//
// TestLostDisks runs a seeded sample of a table of 810 ways to lose one disk, and -cells 90 runs all.
// TestTwoLostDisks and TestFoundersAreAddedToTheList run for each origin of that table.
// TestReverts starts members on earlier images of their disks, and TestRevertsToAMemoryImage resumes a
// frozen process. Both run all their cells with the tag full. A scenario that only cuts links, stops
// members and waits belongs in this package.
//
// TestStrangers puts other servers at a stopped member's address. It meets a seeded sample of them, and
// all with the tag full.
//
// A seed repeats the faults, but not the scheduling. PANDO_TEST_SEED is the first seed, and -lives says
// how many follow:
//
//	go test -tags long ./test/cluster/virtual -run Lives -lives 200
//
// The clock stands still while a goroutine waits for a mutex. So a test that hangs has usually found
// a lock that is held during a wait for the network.
package virtual
