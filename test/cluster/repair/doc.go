// Package repair tests --repair with the real program: what it repairs, what it leaves alone, and
// how it founds a cluster. One test lets a cluster age through several repairs.
package repair
