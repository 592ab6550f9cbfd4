// Package syscalls has the small system calls that differ between Linux and the other systems.
//
// macOS and FreeBSD get portable.go. The build tag portable selects that file on Linux too, so that
// tests can run it there. Packages with larger differences have their own files with the same tags.
package syscalls
