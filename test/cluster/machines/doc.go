// Package machines tests members on machines whose addresses, names and disks change. Members have
// their default ports and directories. No start may make a second cluster or hide the data.
//
// Members have to follow address changes by DHCP, and to report when they cannot be reached. The
// machines are also renamed, cloned and restored, and lose their disks.
package machines
