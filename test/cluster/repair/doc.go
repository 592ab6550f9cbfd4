// Package repair tests --repair with the real program: what it repairs, what it leaves alone, and
// how it founds a cluster.
package repair
