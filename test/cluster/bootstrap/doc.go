// Package bootstrap has no code of its own: its tests start clusters of Pandos that find each other through a discovery
// service, which is a Pando, or Debian's etcd-discovery in front of one. One test compares a cluster that is being set up with etcd.
//
// While members start, are added and are removed, scripts have to see the same as with etcd 3.4.
//
// No cluster may begin empty beside its data, and the ordinary starts that look alike have to work.
package bootstrap
