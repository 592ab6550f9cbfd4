package overview

import (
	"cmp"
	"fmt"
	"math"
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
	rank             int
}

func (c *Cluster) outages(m *Member, s Status) []trouble {
	harmless := ""
	if m.Replica {
		harmless = "It is a read replica, so no write waits for it. "
	}
	port := "peer"
	if c.Self == "" {
		port = "client"
	}
	return []trouble{{
		label: "quarantined", applies: s.Quarantined,
		text: m.Name + " is quarantined",
		help: "It " + cmp.Or(m.Differs, "serves no keys, because its data differs") + ".",
		page: "reference/troubleshooting.md#members-differ",
	}, {
		label: "data differs", applies: m.Differs != "" && !s.Quarantined,
		text: "The data of " + m.Name + " differs",
		help: "It " + m.Differs + ".",
		page: "reference/troubleshooting.md#members-differ",
	}, {
		label: "unreachable", applies: m.Name != "" && !m.Connected,
		text: m.Name + " cannot be reached",
		help: harmless + "Check that it runs, and that its " + port + " port is open.",
		page: "clustering.md#replacing-a-member",
	}, {
		label: "unhealthy", applies: m.Unhealthy != "" && c.Leader != "",
		text: m.Name + " is unhealthy (" + m.Unhealthy + ")",
		help: "Its log says why.",
		page: "monitoring.md#health",
	}}
}

func shortages(m *Member, s Status) []trouble {
	v2, v3 := percent(s.V2Bytes, s.V2Quota), percent(s.V3Bytes, s.V3Quota)
	return []trouble{{
		label: "disk full", applies: s.DiskFull,
		text: "The disk of " + m.Name + " is full",
		help: "This member takes no writes. Free some space, and it continues by itself.",
		page: "reference/troubleshooting.md#the-disk-is-full",
	}, {
		label: "near the v2 quota", applies: v2 > nearlyFull,
		text: fmt.Sprintf("%s uses %.0f %% of the v2 quota", m.Name, v2),
		help: "From 87 % on only small directories can grow. Delete keys, or give it more memory.",
		page: "reference/limits.md#the-quota-of-the-v2-keys",
	}, {
		label: "no room for v3", applies: s.V3Full,
		text: m.Name + " has no room for v3 keys",
		help: "Its disk or the quota of the v3 API is full.",
		page: "reference/v3.md#space",
	}, {
		label: "near the v3 quota", applies: v3 > nearlyFull && !s.V3Full,
		text: fmt.Sprintf("%s uses %.0f %% of the v3 quota", m.Name, v3),
		help: "At 100 % it refuses puts. Delete keys and compact, or raise the quota.",
		page: "reference/v3.md#space",
	}, {
		label: "disk nearly full", applies: s.DiskFree != nil && *s.DiskFree < littleRoom && !s.DiskFull,
		text: "The disk of " + m.Name + " is nearly full",
		help: humanize.IBytes(uint64(orZero(s.DiskFree))) + " are free. Without any, this member takes no writes.",
		page: "reference/troubleshooting.md#the-disk-is-full",
	}}
}

func (c *Cluster) warnings(m *Member, s Status) []trouble {
	direction := "ahead"
	if s.ClockAhead < 0 {
		direction = "behind"
	}
	// A member renews its certificates when two thirds of their lifetime are left.
	certificate, end := orZero(s.Certificate), "has expired"
	if certificate.Left > 0 {
		end = "expires in " + Span(certificate.Left)
	}
	delay := max(s.Sync, m.Append)
	absent, address := m.Name == "" && !m.Connected, strings.Join(m.PeerURLs, ", ")
	return []trouble{{
		label: "wrong clock", applies: math.Abs(s.ClockAhead) > 1,
		text: fmt.Sprintf("The clock of %s is %s %s", m.Name, Span(math.Abs(s.ClockAhead)), direction),
		help: "TTLs go by the cluster's time, which needs most clocks to be right. Run NTP on all members.",
		page: "reference/troubleshooting.md#a-clock-is-wrong",
	}, {
		label: "old certificate", applies: certificate.Left < certificate.Life/3,
		text: "The certificate of " + m.Name + " " + end,
		help: "It should have been renewed. Its log says why it was not.",
		page: "clustering.md#members-certificates",
	}, {
		label: "slow", applies: delay > slowWrite,
		text: m.Name + " is slow",
		help: fmt.Sprintf("It takes %.0f ms to store a write. Look at its disk, and at the network.", 1000*delay),
		page: "reference/troubleshooting.md#the-disk-is-slow",
	}, {
		label: "behind", applies: m.Behind > manyEntries,
		text: fmt.Sprintf("%s is %d entries behind", m.Name, m.Behind),
		help: "It catches up by itself if its disk and the network let it.",
		page: "reference/troubleshooting.md#the-disk-is-slow",
	}, {
		label: "backups fail", applies: m.BackupLate && c.Leader != "",
		text: "The backups of " + m.Name + " fail",
		help: "Its log says why. The earlier backups are kept.",
		page: "backup.md#scheduled-backups",
	}, {
		label: "not joined", applies: absent && m.Replica,
		text: "A new member has not finished joining",
		help: "It is at " + address + ". Start it again with the same --join, or remove it.",
		page: "clustering.md#a-secure-cluster",
	}, {
		label: "not started", applies: absent && !m.Replica,
		text: "A new member has not started",
		help: "It was added for " + address + ". Start it with --initial-cluster-state existing, or remove it.",
		page: "reference/static-cluster.md#add-a-member",
	}}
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
