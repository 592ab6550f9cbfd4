// Package join tests clusters that are made with --init and --join: who gets in and who does not,
// certificates and their renewal, lost disks, crashes while joining, and restores. It also tests the
// commands token, env and cert.
package join
