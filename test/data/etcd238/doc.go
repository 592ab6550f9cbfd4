// Package etcd238 has no code of its own: its tests hand one data directory from Pando to a real etcd 2.3.8 and back,
// and compare what clients see. The etcd is named by PANDO_TEST_ETCD238, the path of its binary.
//
// The tests also send the same random requests to both servers, and those for keys to etcd 3.3 as well.
// Some tests in cluster/scenario, data/etcd34 and raft/transport use the same etcd 2.3.8.
package etcd238
