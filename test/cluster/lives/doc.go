// Package lives tests whole lives of clusters, because data gets lost where features meet.
//
// A seed decides how a cluster begins (empty, with --init, as a real etcd 3, or as 1.0.0)
// and which steps it then takes. Clients write through both APIs during the steps. After each step every
// member is read by itself, and compared with the model and with the other members. A lost write,
// a difference, an alarm or an exit that no step asked for fails the test. Other clients ask every
// member all the time, also during the steps, and their history has to keep all guarantees.
//
// A seed repeats the steps, but not their timing. test/README.md lists the variables.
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
//	mixed_test.go    lives in which etcd and Pando run together, and their steps
//	company_test.go  the watches and the short lease of those lives
//	odd*_test.go     their random requests of every kind
//	managed_test.go  lives of clusters that are made with --init and --join, and their steps
//	machines_test.go lives whose addresses, host names and disks change
//	repairs_test.go  lives with --repair, whose files get damaged
//	harmless_test.go lives with events that only look like disasters
//	upgrade_test.go  upgrades from each release, and the way back
//	steps_*_test.go  the steps: data, passwords, members, faults, programs, hosts, disks, mounts
package lives
