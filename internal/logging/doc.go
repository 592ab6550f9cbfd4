// Package logging keeps the log useful and harmless, whatever clients and its output do. No client
// can fill the log or push rare lines out of it, and a blocked output blocks no caller.
//
//	marks.go    the fields that say how a line appears in `pando status`
//	limiter.go  limits the lines that clients, strangers or retries can cause
//	slowlog.go  the line about a slow request
//	outputs.go  where the lines go, and the rotation of files
//	spool.go    queues the lines while an output is blocked
package logging
