package overview

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

const (
	slowWrite   = 0.1       // seconds
	manyEntries = 5000      // that a member may be behind without a warning
	littleRoom  = 512 << 20 // bytes: a few log files and a snapshot
	nearlyFull  = 80        // percent of a quota
)

// trouble is a problem that a member may have. The functions below list them, the worst first.
type trouble struct {
	label            string
	applies          bool
	text, help, page string
	member, clue     string // see Problem
	rank             int
	note             bool // it leaves the cluster healthy, and needs no label
}

func damages(m *Member, s Status) []trouble {
	return []trouble{{
		label: "quarantined", applies: s.Quarantined,
		text: m.called() + " is quarantined",
		help: "It " + cmp.Or(m.Differs, "serves no keys, because its data differs") + ".",
		page: "reference/troubleshooting.md#members-differ",
	}, {
		label: "data differs", applies: m.Differs != "" && !s.Quarantined,
		text: "The data of " + m.called() + " differs",
		help: "It " + m.Differs + ".",
		page: "reference/troubleshooting.md#members-differ",
	}, {
		label: "files missing", applies: s.FilesMissing,
		text: "The files of " + m.called() + " are not in its data directory",
		help: "They were moved, removed or hidden by a mount. Keep the member running.", clue: "back this member up",
		page: "reference/data.md#removed-and-moved-files",
	}, {
		label: "damaged", applies: s.FilesDamaged,
		text: "A file of " + m.called() + " is damaged",
		help: "Do not restart it yet, because its memory may hold the only good copy.", clue: "damaged",
		page: "reference/troubleshooting.md#damaged-files",
	}, {
		label: "disk hangs", applies: s.DiskStuck && !s.DiskFull,
		text: "The disk of " + m.called() + " hangs",
		help: "A write to its log has not ended. The member continues by itself when the disk responds.",
		page: "reference/troubleshooting.md#the-disk-is-slow",
	}}
}

const peerAway = "reference/troubleshooting.md#a-member-cannot-be-reached"

// failedCall says where a member was called, and with which error. The caller "" is this client.
func (c *Cluster) failedCall(caller string, m *Member) string {
	urls, reason := m.PeerURLs, m.PeerErrors[caller]
	for _, e := range c.BadEndpoints {
		if caller == "" && e.Member == m.ID {
			urls, reason = []string{e.URL}, e.Reason
		}
	}
	call := c.nameOf(caller) + " has no connection to " + strings.Join(urls, ", ")
	if reason == "" { // releases up to 1.6.0 report none
		return call + "."
	}
	return call + ": " + strings.TrimSuffix(reason, ".") + "."
}

// absence applies if the viewer has no contact with a member.
func (c *Cluster) absence(m *Member) trouble {
	t := trouble{
		label: "unreachable", applies: !m.Connected || (m.Status == nil && len(m.MissedBy) > 0),
		text: m.called() + " cannot be reached", help: c.failedCall(c.Self, m), page: peerAway,
	}
	switch {
	case m.Connected:
		t.label, t.text = "no report", m.called()+" does not respond to "+c.viewer()
	case m.Status != nil:
		t.label, t.text = "cut off", m.called()+" is cut off from "+c.viewer()
	case m.Name == "":
		t.text = "The new member " + t.text
	}
	if m.Replica {
		t.help += " The member is a read replica, so no write waits for it."
	}
	return t
}

func (c *Cluster) outages(m *Member, s Status) []trouble {
	var missed, calls []string // members that work for others
	for _, other := range c.Members {
		if other.Connected && other.Status != nil && slices.Contains(other.MissedBy, m.ID) {
			missed, calls = append(missed, other.called()), append(calls, c.failedCall(m.ID, &other))
		}
	}
	why := cmp.Or(s.Unhealthy, m.Unhealthy)
	alarmed := strings.HasPrefix(why, "ALARM") && (s.V3Full || s.FilesDamaged || len(c.Raised) > 0)
	explained := alarmed || c.Leader == "" || !m.Connected || s.Quarantined || s.DiskFull || s.DiskStuck
	return []trouble{c.absence(m), {
		note: true, applies: m.Connected && m.Status == nil && len(m.MissedBy) == 0,
		text: "The health of " + m.called() + " is unknown",
		help: "It gives no report, as is usual for etcd. Run `pando status` where its client port can be reached.",
		page: "monitoring.md#health",
	}, {
		label: "partly cut off", applies: m.Connected && missed != nil,
		text: m.called() + " cannot connect to " + strings.Join(missed, ", "),
		help: strings.Join(calls, " "),
		page: peerAway,
	}, {
		label: "unhealthy", applies: why != "" && !explained,
		text: m.called() + " is unhealthy (" + why + ")",
		help: "Requests fail there. Another problem or its recent warnings may show the cause.",
		page: "monitoring.md#health",
	}}
}

func shortages(m *Member, s Status) []trouble {
	v2, v3 := percent(s.V2Bytes, s.V2Quota), percent(s.V3Bytes, s.V3Quota)
	return []trouble{{
		label: "disk full", applies: s.DiskFull && !s.FilesMissing,
		text: "The disk of " + m.called() + " is full",
		help: "This member takes no writes. Free some space, and it continues by itself.",
		page: "reference/troubleshooting.md#the-disk-is-full",
	}, {
		label: "near the v2 quota", applies: v2 > nearlyFull,
		text: fmt.Sprintf("%s uses %.0f %% of the v2 quota", m.called(), v2),
		help: "From 87 % on only small directories can grow. Delete keys, which `pando du` helps to find, " +
			"or raise --quota-v2-bytes, whose default grows with the memory. " +
			"Empty directories count too: `pando prune` removes them below a directory that you name.",
		page: "reference/limits.md#the-quota-of-the-v2-keys",
	}, {
		label: "no room for v3", applies: s.V3Full,
		text: m.called() + " has no room for v3 keys",
		help: "Its disk, its memory for keys or the quota of the v3 API is full.",
		page: "reference/v3.md#space",
	}, {
		label: "near the v3 quota", applies: v3 > nearlyFull && !s.V3Full,
		text: fmt.Sprintf("%s uses %.0f %% of the v3 quota", m.called(), v3),
		help: "At 100 % it refuses puts. Delete keys and compact, or raise the quota.",
		page: "reference/v3.md#space",
	}, {
		label: "disk nearly full", applies: s.DiskFree != nil && *s.DiskFree < littleRoom && !s.DiskFull,
		text: "The disk of " + m.called() + " is nearly full",
		help: humanize.IBytes(uint64(orZero(s.DiskFree))) + " are free. Below 32 MiB this member refuses v3 and shared keys, and later all writes.",
		page: "reference/troubleshooting.md#the-disk-is-full",
	}}
}

func (c *Cluster) warnings(m *Member, s Status) []trouble {
	direction := "ahead"
	if s.ClockAhead < 0 {
		direction = "behind"
	}
	slowness := fmt.Sprintf("Its disk takes %.0f ms to store a write.", 1000*s.Sync)
	if s.Sync <= slowWrite {
		slowness = "Its disk has stalled for over a second at least three times in the last ten minutes."
	}
	return []trouble{{
		label: "wrong clock", applies: math.Abs(s.ClockAhead) > 1,
		text: fmt.Sprintf("The clock of %s is %s %s", m.called(), Span(math.Abs(s.ClockAhead)), direction),
		help: "TTLs go by the cluster's time, which needs most clocks to be right. Run NTP on all members.",
		page: "reference/troubleshooting.md#a-clock-is-wrong",
	}, {
		label: "slow", applies: s.Sync > slowWrite || s.DiskStalls,
		text: m.called() + " is slow",
		help: slowness + " Look for other programs that use that disk.",
		page: "reference/troubleshooting.md#the-disk-is-slow",
	}, {
		label: "behind", applies: m.Behind > manyEntries,
		text: fmt.Sprintf("%s is %d entries behind", m.called(), m.Behind),
		help: "It catches up by itself if its disk and the network let it.",
		page: "reference/troubleshooting.md#the-disk-is-slow",
	}, {
		label: "backups fail", applies: m.BackupLate && c.Leader != "",
		text: "The backups of " + m.called() + " fail",
		help: "The earlier backups are kept.", clue: "scheduled backup",
		page: "backup.md#scheduled-backups",
	}, {
		label: "two clusters", applies: s.EarlierCluster != "",
		text: "An earlier cluster still takes " + m.called() + " for its member",
		help: "It calls from " + s.EarlierCluster + ", and has other keys. Stop the cluster that your programs must not use, and keep its data.",
		page: "reference/troubleshooting.md#two-clusters",
	}, {
		note: true, applies: s.ServesV2 != nil && !*s.ServesV2 && c.anybody(func(s Status) bool { return orZero(s.ServesV2) }),
		text: m.called() + " does not serve the v2 API, but other members do",
		help: "v2 clients get 404 there. Give all members the same --enable-v2.",
		page: "reference/settings.md",
	}}
}

// clusterNotes concern no single member.
func (c *Cluster) clusterNotes() []trouble {
	return []trouble{{
		note: true, applies: c.anybody(func(s Status) bool { return s.GuestWrites }),
		text: "Anybody may write all v2 keys, although passwords are on",
		help: "The role guest allows that. Take its permissions away once your programs log in.",
		page: "security.md#passwords-for-the-v2-api",
	}, {
		note: true, applies: c.anybody(func(s Status) bool { return s.UnprotectedV2 }),
		text: "The v2 API is in use, but only the v3 API has passwords",
		help: "Anybody may read and write v2 keys that are not shared. See `pando auth enable`.",
		page: "security.md#passwords-for-the-v2-api",
	}, {
		note: true, applies: c.anybody(func(s Status) bool { return s.UnprotectedV3 }),
		text: "The v3 API is in use, but only the v2 API has passwords",
		help: "Anybody may read and write v3 keys that are not shared. See `pando auth enable --v3`.",
		page: "security.md#passwords-for-the-v3-api",
	}, {
		note: true, applies: c.anybody(func(s Status) bool { return s.Migrating }),
		text: "The move from etcd is not finished",
		help: "Automatic compaction is off meanwhile. Once all members run Pando for good, run `pando migrate finish`.",
		page: "migration.md#move-a-running-cluster",
	}}
}

// anybody reports whether some member's report shows something.
func (c *Cluster) anybody(shows func(Status) bool) bool {
	return slices.ContainsFunc(c.Members, func(m Member) bool { return shows(orZero(m.Status)) })
}

func percent(used, quota int64) float64 {
	if quota <= 0 {
		return 0
	}
	return 100 * float64(used) / float64(quota)
}

// Span writes a number of seconds for people.
func Span(seconds float64) string {
	const day = 24 * 60 * 60
	if seconds >= 2*day {
		return fmt.Sprintf("%d days", int(seconds/day))
	}
	return (time.Duration(math.Round(seconds)) * time.Second).String()
}
