package host

import "runtime/debug"

// This file divides the process's memory limit among everything that v2 clients can make grow.
// The parts leave room for the runtime and for garbage. All sizes are in bytes.

// ProgramMemory is kept free of the heap on small machines: for the program's own pages, sockets, the
// kernel and a shell.
const ProgramMemory = 24 << 20

// MemoryLimit is what the garbage collector keeps the process below.
type MemoryLimit int64

// ProcessMemoryLimit returns the limit that package process has set. Without one it is very large.
func ProcessMemoryLimit() MemoryLimit { return MemoryLimit(min(debug.SetMemoryLimit(-1), 1<<50)) }

// Tree is the default quota of the v2 keys. A member holds two trees while it installs a snapshot.
// A container of 64 MiB gets more than its part, so that 100,000 keys of 100 bytes fit.
func (l MemoryLimit) Tree() int64 { return int64(max(l/8*3, min(l/2, 19<<20))) }

// Events is the default bound of the event history. quota.Account lowers it beside many keys.
func (l MemoryLimit) Events() int64 { return int64(max(l/8, MinEvents)) }

// MinEvents is the least default bound of the event history.
const MinEvents = 16 << 20

// Log is how much log leads to a snapshot at the latest, and how much stays in memory for followers.
// A start reads up to twice as much, and LateLog more.
func (l MemoryLimit) Log() int { return int(min(max(l/10, 4<<20), 1<<29)) }

// LateLog bounds the further log for which a snapshot with a heavy event history may wait. The size
// of that history bounds it too.
func (l MemoryLimit) LateLog() int64 { return int64(l / 12) }

// Users bounds the records of v2's users and roles, which no quota counts. They are also held decoded.
func (l MemoryLimit) Users() int64 { return int64(max(l/16, 2<<20)) }

// Bodies bounds the long forms that are being served. Each is copied a few times on its way. The
// least is enough for a value of 1 MiB of which every byte is escaped.
func (l MemoryLimit) Bodies() int64 { return int64(max(l/12, 4<<20)) }
