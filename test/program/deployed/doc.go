// Package deployed follows the manual on machines as operators have them: containers with Debian 12
// and systemd, Debian's etcd, and the .deb of `make release` with its unit. The commands are taken
// from the pages.
package deployed
