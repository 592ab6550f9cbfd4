package config

import (
	"flag"
	"strconv"
	"strings"
	"time"
)

// Compare says when a member compares its data with the others'.
type Compare struct {
	AtStart bool
	Every   time.Duration // 0: not periodically
}

// compareFlags are etcd's flags for corruption checks, as given.
type compareFlags struct {
	initial, compact              bool
	every, oldEvery               goTime
	compactEvery, oldCompactEvery goTime
	gates                         string
	checkpoints, persist          bool // of leases; they share --feature-gates with the checks
}

func (f *flags) compareFlags(s *flag.FlagSet) {
	c := &f.compare
	c.every, c.oldEvery, c.compactEvery, c.oldCompactEvery = 300_000, 300_000, 60_000, 60_000
	s.BoolVar(&c.initial, "experimental-initial-corrupt-check", true,
		"At startup, compare this member's data with the other members' data before serving keys.")
	s.Var(&c.every, "corrupt-check-time",
		"`Time` between two comparisons of the members' data. 0: no periodic comparison, unless "+
			"--experimental-compact-hash-check-enabled is set.")
	s.Var(&c.oldEvery, "experimental-corrupt-check-time", "The old name of --corrupt-check-time.")
	s.BoolVar(&c.compact, "experimental-compact-hash-check-enabled", false,
		"Turn on --compact-hash-check-time. Pando has only one kind of comparison, so it then uses the shorter "+
			"of two intervals: --compact-hash-check-time and --corrupt-check-time. An interval of 0 is ignored.")
	s.Var(&c.compactEvery, "compact-hash-check-time",
		"`Time` between two comparisons of the members' data. It applies only with "+
			"--experimental-compact-hash-check-enabled.")
	s.Var(&c.oldCompactEvery, "experimental-compact-hash-check-time", "The old name of --compact-hash-check-time.")
	s.BoolVar(&c.checkpoints, "experimental-enable-lease-checkpoint", false,
		"Preserve the remaining TTL of each lease across restarts and leader elections.")
	s.BoolVar(&c.persist, "experimental-enable-lease-checkpoint-persist", false,
		"Has the same effect as --experimental-enable-lease-checkpoint, because Pando always persists "+
			"checkpoints.")
	s.StringVar(&c.gates, "feature-gates", "",
		"A list of etcd 3.6's feature `switches`, such as InitialCorruptCheck=false,CompactHashCheck=true. "+
			"Pando supports four switches: InitialCorruptCheck, CompactHashCheck, LeaseCheckpoint and "+
			"LeaseCheckpointPersist. It ignores all others.")
}

// compareConfig reads the flags. The newer spelling of a setting wins.
func (f *flags) compareConfig() Compare {
	c := &f.compare
	gates := map[string]*bool{
		"InitialCorruptCheck": &c.initial, "CompactHashCheck": &c.compact,
		"LeaseCheckpoint": &c.checkpoints, "LeaseCheckpointPersist": &c.persist,
	}
	for gate := range strings.FieldsFuncSeq(c.gates, func(r rune) bool { return r == ',' }) {
		name, value, _ := strings.Cut(strings.ReplaceAll(gate, " ", ""), "=")
		if on, err := strconv.ParseBool(value); err == nil && gates[name] != nil {
			*gates[name] = on
		} else {
			f.warn(noMeaning, gate+" in "+f.from["feature-gates"])
		}
	}
	c.every = newerSpelling(f, "corrupt-check-time", c.every, c.oldEvery)
	c.compactEvery = newerSpelling(f, "compact-hash-check-time", c.compactEvery, c.oldCompactEvery)
	if c.compact && c.compactEvery > 0 && (c.every == 0 || c.compactEvery < c.every) {
		c.every = c.compactEvery
	}
	return Compare{AtStart: c.initial, Every: c.every.duration()}
}

// leaseCheckpoints comes after compareConfig, which reads the feature gates.
func (f *flags) leaseCheckpoints() bool { return f.compare.checkpoints || f.compare.persist }

func (f *flags) scrubFlags(s *flag.FlagSet) {
	f.cfg.scrubEvery = goTime((24 * time.Hour).Milliseconds())
	s.Var(&f.cfg.scrubEvery, "scrub-every",
		"`Time` between two scrubs. A scrub checks the snapshot, the write-ahead log and the v3 database on "+
			"disk. It rewrites a damaged file if the data in memory is still intact. 0: no scrubs.")
}

// ScrubEvery is the time between two scrubs of the data directory, 0 if there are none.
func (c *Config) ScrubEvery() time.Duration { return c.scrubEvery.duration() }
