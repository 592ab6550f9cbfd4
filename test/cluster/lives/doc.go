// Package lives tests whole lives of clusters, because data gets lost where features meet.
//
// A seed decides how a cluster begins (empty, with --init, as a real etcd 3, or as an earlier release)
// and which steps it then takes. Clients write through both APIs during the steps. After each step every
// member is read by itself, and compared with the model and with the other members. A lost write,
// a difference, an alarm or an exit that no step asked for fails the test. Other clients ask every
// member all the time, also during the steps, and their history has to keep all guarantees.
//
// # Steps
//
// The steps include faults, backups, going back to etcd, and cloned and emptied disks. Other steps
// change shares, passwords, members, addresses and host names. Clusters of the last release are upgraded
// under load, one member at a time, and downgraded again. Clusters of the first and the last release are
// upgraded with all members stopped.
//
// After some steps the cluster has to recover without any command from an operator. One such step
// imitates a power cut: it kills all members, and restarts them before DHCP has given them their
// addresses. Other such steps suspend machines, keep a member away for a long time, move members to new
// disks, or nearly fill the disks. One step starts a copy of a member on the same network, as a staging
// system might. The cluster also has to recover when disks are mounted only after their members have
// started, but here the test helps in four ways:
//
//   - If the members run without --repair, the test first revokes their --join token. With a valid
//     token, a member that finds no data would join again as a new member.
//   - If a member exits, the test starts it again, as a service manager would.
//   - A member may catch up with the cluster before the mount, in the empty directory beneath the mount
//     point. Its disk is then outdated, and the test restarts that member with --repair.
//   - The test's clients do not write while a data disk is missing.
//
// # Seeds
//
// A seed repeats the steps, but not their timing. CI runs listed seeds. The build tag full adds more of
// them, and one fresh seed. A seed's range selects one of eight kinds of life:
//
//	from 0            an ordinary life
//	from 10000000000  etcd and Pando run in one cluster, and get random requests of every kind
//	from 20000000000  the cluster is started with --init and --join
//	from 30000000000  its machines change (needs root)
//	from 40000000000  its files are damaged
//	from 50000000000  it has to recover by itself from events that destroy no data (needs root)
//	from 60000000000  it is restored from a bucket, both as a rehearsal and for real
//	from 70000000000  it is recovered from survivors and backups, and its members rejoin
//
// `make test-lives` reads three variables:
//
//   - PANDO_LIVES_SEED is the seed of one life, which runs instead of the listed seeds.
//   - PANDO_LIVES_TIME is a duration, such as 1h. Lives then run until the time is up or a life fails.
//     Their seeds count up from PANDO_LIVES_SEED if that is set. Otherwise the seeds are random, and
//     the eight kinds take turns.
//   - PANDO_LIVES_ETCD is the etcd 3.4 or 3.5 binary to use. The default is the etcd in PATH.
//
// # Files
//
//	lives_test.go    the tests, and their seeds
//	plan_test.go     the table of steps, and how a seed chooses among them
//	life_test.go     a running life: its processes, and how it waits
//	model_test.go    what the cluster has to hold
//	writer_test.go   the clients that write during the steps
//	txn_test.go      their transactions
//	check_test.go    the checks after each step
//	history_test.go  the clients that feed the checker of the guarantees
//	client_test.go   single requests to one member
//	recoveries_test.go lives with `pando recover` and `pando rejoin`
//	mixed_test.go    lives in which etcd and Pando run together, and their steps
//	company_test.go  the watches and the short lease of those lives
//	odd*_test.go     their random requests of every kind
//	managed_test.go  lives of clusters that are made with --init and --join, and their steps
//	machines_test.go lives whose addresses, host names and disks change
//	repairs_test.go  lives with --repair, whose files get damaged
//	harmless_test.go lives with events that only look like disasters
//	upgrade_test.go  upgrades from earlier releases, and the way back
//	steps_*_test.go  the steps: data, shares, passwords, members, faults, programs, hosts, disks, mounts
package lives
