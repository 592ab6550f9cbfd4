//go:build !linux || portable

package ports

// inheritedKeepAlive returns nil, so package net turns on keep-alive for each connection.
func inheritedKeepAlive() []socketOption { return nil }
