// Package localcmd has the commands that are about this machine and not about a cluster's
// keys: token, cert, env, health, local and bench.
//
// These commands go to the member on this machine unless a flag names another server. The client's
// variables never send them elsewhere, because a container's health check or a script's load would
// follow a forgotten variable.
package localcmd
