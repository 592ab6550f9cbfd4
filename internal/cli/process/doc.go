// Package process is what the program agrees on with the system that runs it: how much memory and how many processors it may
// use, which signals end it and how, what the service manager is told, how the log is written, and the time zone.
//
// The limits are those of the machine and of the control groups, v1 and v2, that this process is in: systemd, Docker and
// Kubernetes all set them there. What the user gives (--memory-limit, GOMEMLIMIT, GOGC, GOMAXPROCS) goes before them.
package process
