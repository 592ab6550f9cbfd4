package undo

import (
	"errors"
	"testing"
	"time"
	_ "time/tzdata"

	"pando/config/duration"
)

func TestParseMoment(t *testing.T) {
	now := time.Date(2026, 12, 25, 22, 0, 0, 0, time.FixedZone("CET", 3600))
	for text, want := range map[string]time.Duration{
		"10m": 10 * time.Minute, "-10m": 10 * time.Minute, "1h30m ago": 90 * time.Minute, "1.5H": 90 * time.Minute,
		" 10 minutes  ago": 10 * time.Minute, "1 hour, 5 min ago": 65 * time.Minute, "2d": 48 * time.Hour, "0s": 0,
		"250ms": 250 * time.Millisecond, "21:30": 30 * time.Minute, "9:00": 13 * time.Hour, "21:59:58.5": 1500 * time.Millisecond,
		"22:30": 23*time.Hour + 30*time.Minute, "20:30 utc": 30 * time.Minute, "20:30Z": 30 * time.Minute,
		"yesterday 21:00": 25 * time.Hour, "2026-12-25": 22 * time.Hour, "2026-12-25 21:30": 30 * time.Minute,
		"2026-12-25T20:30:00Z": 30 * time.Minute, "2026-12-25t22:30:00.000+02:00": 30 * time.Minute,
		"2026-12-25 20:30:00 +0000": 30 * time.Minute, "2026-12-25T21:30": 30 * time.Minute,
		"now": 0, "an hour ago": time.Hour, "1w": 168 * time.Hour, "9pm": time.Hour, "9:00:00 AM": 13 * time.Hour,
		"@1798228800": time.Hour, "@1798232399.5": 500 * time.Millisecond, "20261225T200000Z": time.Hour,
		"Fri Dec 25 21:00:00 CET 2026": time.Hour, "Fri Dec 25 08:00:00 PM UTC 2026": time.Hour,
		"Fri 25 Dec 20:00:00 GMT 2026": time.Hour, "Fri 25 Dec 21:00:00 CET 2026": time.Hour,
		"Fri, 25 Dec 2026 20:00:00 GMT": time.Hour, "Fri 2026-12-25 21:00:00 CET": time.Hour, "21:00 cet": time.Hour,
		"2026-12-25 15:00:00.0 -0500 EST": time.Hour, "2026/12/25 21:00:00": time.Hour, "20:00 GMT": time.Hour,
	} {
		m, err := ParseMoment(text, now)
		if !m.Time.IsZero() {
			m.Ago = now.Sub(m.Time)
		}
		if err != nil || m.Index != nil || m.Ago != want {
			t.Errorf("%q is %+v, %v; want %v ago", text, m, err, want)
		}
	}
	if m, err := ParseMoment("0010", now); err != nil || m.Index == nil || *m.Index != 10 {
		t.Errorf("an index is %+v, %v", m, err)
	}
	for _, text := range []string{
		"", "ago", "-5", "1.5", "10 parsecs", "25:00", "2026-13-01", "999999999d", "10m later", "0001-01-01T00:00:00Z",
		"@", "@5m", "@1798228800000", "2026-12-25 15:00 EST", "21:00 GMT+1", "01/02/2026 10:00", "Mon 21:00", "13pm",
	} {
		if m, err := ParseMoment(text, now); err == nil {
			t.Errorf("%q is taken for %+v", text, m)
		}
	}
}

func TestForeignZoneIsNamed(t *testing.T) {
	for _, text := range []string{"2026-12-30 03:54:50 CET", "03:54 CET"} {
		if _, err := ParseMoment(text, time.Now().UTC()); !errors.Is(err, duration.ErrZone) {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestTimesAroundAClockChange(t *testing.T) {
	for _, c := range []struct{ zone, now, text, ago string }{
		{"Europe/Berlin", "2026-10-25T02:40:00+02:00", "02:30", "10m0s"},
		{"Europe/Berlin", "2026-10-25T02:40:00+02:00", "today 02:30", "10m0s"},
		{"Europe/Berlin", "2026-10-25T02:10:00+01:00", "02:30", "40m0s"},
		{"Europe/Berlin", "2026-10-25T02:40:00+01:00", "02:30", "10m0s"},
		{"Europe/Berlin", "2026-10-25T02:40:00+01:00", "02:30 CEST", "1h10m0s"},
		{"Europe/Berlin", "2026-10-25T02:40:00+01:00", "01:30", "2h10m0s"},
		{"Europe/Berlin", "2026-10-25T02:40:00+01:00", "03:00", "24h40m0s"},
		{"Europe/Berlin", "2026-03-29T03:10:00+02:00", "01:50", "20m0s"},
		{"America/New_York", "2026-11-01T01:40:00-05:00", "01:30", "10m0s"},
	} {
		zone, unknown := time.LoadLocation(c.zone)
		now, err := time.Parse(time.RFC3339, c.now)
		if unknown != nil || err != nil {
			t.Fatal(unknown, err)
		}
		m, err := ParseMoment(c.text, now.In(zone))
		if err != nil || now.Sub(m.Time).String() != c.ago {
			t.Errorf("at %s, %s is %v ago, want %s (%v)", c.now, c.text, now.Sub(m.Time), c.ago, err)
		}
	}
}
