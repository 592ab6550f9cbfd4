// Package history tests `pando history`, `pando top` and --audit-log with the real program and real
// clients. The tests of clusters have the build tag long.
//
// All three have to name who did what in both APIs, to report gaps in their records after faults, and
// to show nothing to users other than root.
package history
