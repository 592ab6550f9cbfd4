// Package deployed follows the manual on machines as operators have them: containers with Debian 12
// and systemd, Debian's etcd, and the .deb of `make release` with its unit. The commands are taken
// from the pages.
//
// The suite runs these scenarios:
//
//   - A cluster moves from Debian's etcd to Pando, and keeps its data when the etcd package is purged.
//     In another test, a member goes back to etcd.
//   - A cluster runs the last release as etcd.service, and is upgraded. It moves to Pando's own unit by
//     the commands that the upgrade prints. It is then killed, booted before its disks are mounted,
//     restored from a bucket, purged and installed again.
//   - A server starts inside the sandbox of its systemd unit before its disk is mounted.
//   - A single server grows to three members, which are rebooted. The recipes for emergencies run with
//     the data on a mount point.
//   - A secure cluster, and one that has moved from etcd, follow the recipe of `pando recover`.
//   - The unit restarts a server that has exited.
//   - A secure cluster of the last release is upgraded while Patroni uses it.
//
// In the first two scenarios, a client writes through both APIs, and every member must have every
// acknowledged write afterwards. That check has two limits. Before the test destroys the disks for the
// restore, it pauses the client until the bucket has all writes. And killing a container does not test
// a power cut, because unsynced writes survive in the host's cache.
//
// PANDO_TEST_PACKAGE names the .deb to install. By default `make release` builds it with the installed
// Go. The last release's package is built once, from the git history.
package deployed
