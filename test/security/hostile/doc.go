// Package hostile holds tests with clients that mean harm, against Pando as a process: what they send costs it a bounded
// amount of memory, and nobody else is held up.
//
// The clients send bad requests, are slow, or are very many. Random requests also go to servers with
// memory limits of 64 and 256 MiB.
package hostile
