// Package apitest serves httpapi inside a test's process, over a real store without replication. The
// tests of httpapi and of the packages below it share this rig.
package apitest
