package page

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"pando/test/bench/record"
)

// beside is a table of the rows that were measured. cells gets a row's best etcd.
func (v *view) beside(rows []row, heads []string, cells func(r row, etcd string) []string) string {
	t := newTable(append(heads, "etcd's version", "Pando's version")...)
	namesEtcd := slices.ContainsFunc(rows, func(r row) bool {
		best := v.bestEtcd(r)
		return best != "" && best != record.Etcd34
	})
	for _, r := range rows {
		if v.of(record.Pando, r).Rounds == 0 {
			continue
		}
		etcd, etcdVersion, version := v.bestEtcd(r), "", ""
		if namesEtcd {
			etcdVersion = strings.TrimPrefix(etcd, "etcd ")
		}
		if len(v.versions()) > 1 {
			version = v.versionOf(r.measure)
		}
		t.add(append(cells(r, etcd), etcdVersion, version)...)
	}
	return t.String()
}

// Requests is the table of a section of loads that go as fast as they can.
func (v *view) Requests(section string) string {
	heads := []string{"load", "CPU per request", "etcd's", "requests/s", "etcd's"}
	return v.beside(sections[section], heads, func(r row, etcd string) []string {
		return []string{
			r.name, microseconds.spread(v.of(record.Pando, r)), microseconds.spread(v.of(etcd, r)),
			number.median(v.of(record.Pando, r.with("rate"))), number.median(v.of(etcd, r.with("rate"))),
		}
	})
}

// Latency is the table of a section whose rows have a p50 and a p99.
func (v *view) Latency(section string) string {
	heads := []string{"load", "p50", "etcd's", "p99", "etcd's"}
	return v.beside(sections[section], heads, func(r row, etcd string) []string {
		p50, p99 := v.latencies(record.Pando, r)
		etcdP50, etcdP99 := v.latencies(etcd, r)
		return []string{r.name, p50, etcdP50, p99, etcdP99}
	})
}

// latencies has no figures for a server that falls behind: they would grow with the load's length.
func (v *view) latencies(subject string, r row) (p50, p99 string) {
	rate := v.of(subject, r.with("rate"))
	if strings.HasSuffix(r.measure, "rate") && rate.Rounds > 0 && rate.Median < 0.95*record.FixedRate {
		return "only " + number.median(rate) + "/s", "–"
	}
	return microseconds.spread(v.of(subject, r)), microseconds.median(v.of(subject, r.with("p99-us")))
}

// Figures is the table of a section whose rows have one figure each.
func (v *view) Figures(section string) string {
	return v.beside(sections[section], []string{"figure", "Pando", "etcd"}, func(r row, etcd string) []string {
		return []string{v.title(r), r.unit().spread(v.of(record.Pando, r)), r.unit().spread(v.of(etcd, r))}
	})
}

// LittleMemory is the table of a server with a low limit.
func (v *view) LittleMemory() string {
	t := newTable("keys", "peak memory", "PUTs a second")
	for _, at := range v.Ats("small") {
		of := func(value string) record.Spread {
			return v.Spread(record.Pando, record.Figure{Measure: "small", Value: value, At: at})
		}
		t.add(number.short(float64(at)), byteSize.median(of("resident-bytes")), number.median(of("rate")))
	}
	return t.String()
}

// Value is a figure of one of record.Benchmarks, in the unit that it was reported in.
func (v *view) Value(measure, value string) string {
	return number.median(v.of(record.Pando, row{measure: measure, value: value}))
}

// Percent is such a figure in whole percent.
func (v *view) Percent(measure, value string) string {
	s := v.of(record.Pando, row{measure: measure, value: value})
	if s.Rounds == 0 {
		return "–"
	}
	return fmt.Sprintf("%d %%", int(math.Round(s.Median)))
}
