// Package ports runs the portable build, and the build for arm64 under QEMU, together with the
// normal build. It cannot show how another kernel, file system or processor behaves.
package ports
