// Package membership changes the member list: it adds, promotes, updates and removes members. The
// leader carries out one change at a time, and any other member hands a change over to the leader.
// The package also decides where a self-managed member is now, and tells its cluster.
//
//	changes.go     what can be asked for
//	handover.go    the way to the leader
//	propose.go     the entry for a change, and why it is refused
//	refusals.go    the refusals, and how they travel between members
//	chooseurls.go  the URLs to advertise, from the settings, the member list and the machine
//	moveurls.go    puts those URLs into the member list
package membership
