// Package sites runs clusters over three sites, of which two are close to each other and one is far
// away. It tests --site and --avoid-leadership on real processes. The tests have the build tag long.
//
// There are seven members. The close sites are 2 ms apart, and the third site is 80 ms away. The
// cluster has to accept writes again after the loss of any site. A member with --avoid-leadership hands
// the leadership over, even to a member that runs etcd. It does not hand over to a member whose disk is
// full or has hung.
package sites
