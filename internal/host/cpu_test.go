package host

import (
	"testing"
	"time"

	"github.com/prometheus/procfs"
)

func TestSaturation(t *testing.T) {
	var m CPUMeter
	for _, c := range []struct {
		name  string
		total procfs.CPUStat
		own   time.Duration // seconds out of ten
		want  bool
	}{
		{"no figures", procfs.CPUStat{}, 5, false},
		{"80 % is too little to begin", procfs.CPUStat{User: 8, Idle: 2}, 5, false},
		{"90 %", procfs.CPUStat{User: 12, System: 5, Idle: 3}, 5, true},
		{"80 % is enough to stay", procfs.CPUStat{User: 20, System: 5, Idle: 5}, 5, true},
		{"waiting for the disk", procfs.CPUStat{User: 25, System: 5, Idle: 5, Iowait: 5}, 5, false},
		{"a niced process", procfs.CPUStat{User: 26, System: 5, Idle: 5, Iowait: 5, Nice: 9}, 5, false},
		{"other processes", procfs.CPUStat{User: 36, System: 5, Idle: 5, Iowait: 5, Nice: 9}, 2, false},
		{"100 %", procfs.CPUStat{User: 46, System: 5, Idle: 5, Iowait: 5, Nice: 9}, 5, true},
		{"50 %, and 5 % stolen", procfs.CPUStat{User: 51, System: 5, Idle: 9.5, Iowait: 5, Nice: 9, Steal: 0.5}, 5, false},
		{"40 %, and 30 % stolen", procfs.CPUStat{User: 55, System: 5, Idle: 12.5, Iowait: 5, Nice: 9, Steal: 3.5}, 5, true},
		{"no figures any more", procfs.CPUStat{}, 5, false},
	} {
		if m.update(m.at.Add(10*time.Second), c.total, m.own+c.own*time.Second); m.saturated != c.want {
			t.Errorf("%s: saturated is %t", c.name, m.saturated)
		}
	}
}

func TestReadsOnceInAPeriod(t *testing.T) {
	now := time.Now()
	m := CPUMeter{at: now}
	if m.Saturated(now.Add(period - 1)); m.busy != 0 {
		t.Error("it has read too early")
	}
	if m.Saturated(now.Add(period)); m.busy == 0 || m.own == 0 {
		t.Error("it has not read the machine's figures")
	}
}
