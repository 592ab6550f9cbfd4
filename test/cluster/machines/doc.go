// Package machines tests members on machines whose addresses, names and disks change. Members have
// their default ports and directories. No start may make a second cluster or hide the data.
package machines
