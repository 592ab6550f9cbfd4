package config

import (
	"flag"
	"math"
	"time"

	"pando/config/duration"
)

// Undo says how much of its past a member keeps beyond the files that a start needs.
type Undo struct {
	Time  time.Duration
	Bytes int64
}

// undoFlags are the values of the flags, as given.
type undoFlags struct {
	time time.Duration
	size uint // MiB
}

// keptFiles is the default of --max-snapshots and --max-wals.
const keptFiles = 5

func (f *flags) undoFlags(s *flag.FlagSet) {
	duration.Var(s, &f.undo.time, "undo-time", time.Hour,
		"`Time` for which old snapshots and write-ahead log files are kept. The command 'pando undo' and the "+
			"client's --at flag read past values from these files. The value needs a unit, as in 2h.")
	sizeVar(s, &f.undo.size, "undo-size", 1024, inMiB,
		"`MiB` of disk space for the old files that --undo-time keeps. Pando uses less if the disk is nearly "+
			"full. 0: turn undo off. Setting --max-snapshots or --max-wals to a value from 1 to 4 also turns undo "+
			"off. To keep undo on in that case, set --undo-size or --undo-time explicitly.")
}

// undoConfig takes fewer files than usual for a sign that the disk is small.
func (f *flags) undoConfig() Undo {
	fewer := func(n uint) bool { return n > 0 && n < keptFiles }
	if f.undo.time <= 0 || !f.given("undo-size") && !f.given("undo-time") && (fewer(f.maxSnapshots) || fewer(f.maxWALs)) {
		return Undo{Time: time.Hour}
	}
	return Undo{Time: f.undo.time, Bytes: int64(min(f.undo.size, math.MaxInt32)) << 20}
}
