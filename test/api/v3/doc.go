// Package v3 has no code of its own: its tests speak etcd's v3 API, over real connections, to the real binary. They compare its
// answers with those of the installed etcd 3.4, and kill it while clients write on both APIs.
package v3
