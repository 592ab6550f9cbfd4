// Package history tests `pando history`, `pando top` and --audit-log with the real program and real
// clients. The tests of clusters have the build tag long.
package history
