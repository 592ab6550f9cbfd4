// Package fsystest has file systems for tests. Hook fails chosen calls of a real one, for whole
// servers. Faulty does that too and knows what a power cut would leave. Memory has the same faults
// without a disk, for simulations.
//
// Only tests import it, and internal/host/faults.go, which is not in a release.
package fsystest
