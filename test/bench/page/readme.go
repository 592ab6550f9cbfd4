package page

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"pando/test/bench/record"
)

// headlineTable is found by its first cell.
var headlineTable = regexp.MustCompile(`(?m)^\| on \w+ cores.*\n(\|.*\n)+`)

// headlines are the rows of the README. Their names have to be clear without the manual.
var headlines = []row{
	{"v2 reads a second, from 64 clients", "get", "rate"},
	{"v2 writes a second, from 64 clients to three members", "three-put", "rate"},
	{"p99 of 1,000 v2 writes of 4 KB a second to three members", "three-tail", "large-p99-us"},
	{"v3 writes a second, from 64 clients", "v3", "put-rate"},
	{"median time until a v2 watcher at another member sees a write", "quiet", "poll-p50-us"},
	{"memory per v2 key, with {n} keys", "keys", "key-bytes"},
	{"bytes written to disk for a v2 value of 64 KiB", "wear", "large-device-bytes"},
}

// WriteHeadlines replaces the table of figures in the README, if any of them was measured.
func WriteHeadlines(r *record.Record, readme string) error {
	text, err := os.ReadFile(readme)
	if err != nil {
		return err
	}
	if !headlineTable.Match(text) {
		return fmt.Errorf("%s has no table that begins with \"| on N cores\"", readme)
	}
	table := newView(r).headlines()
	if table == "" {
		return nil
	}
	return os.WriteFile(readme, headlineTable.ReplaceAllLiteral(text, []byte(table)), 0o644)
}

// headlines is the README's table. Each row has the etcd with the best figure.
func (v *view) headlines() string {
	head := fmt.Sprintf("on %d cores, without TLS", v.Latest().Machine.Cores)
	t := newTable(head, "Pando "+v.Versions(), "etcd", "etcd's version", "which is better")
	for _, r := range headlines {
		own, etcd := v.of(record.Pando, r), v.bestEtcd(r)
		if own.Rounds == 0 {
			continue
		}
		show := r.unit().median
		if r.isRate() {
			show = number.median
		}
		t.add(v.numbers(r.name, r.measure), show(own), show(v.of(etcd, r)), strings.TrimPrefix(etcd, "etcd "), v.winner(r, etcd))
	}
	return t.String()
}

// winner names the program that is better by more than a tenth, and in nearly every round. The README
// states this rule below its table.
func (v *view) winner(r row, etcd string) string {
	f := v.figure(r.measure, r.value)
	ofPando, ofEtcd := v.Ratio(etcd, record.Pando, f), v.Ratio(record.Pando, etcd, f)
	if r.isRate() {
		ofPando, ofEtcd = ofEtcd, ofPando
	}
	own, other := v.of(record.Pando, r).Median, v.of(etcd, r).Median
	factor := max(own/other, other/own) // of the figures that the row shows
	wins := func(lead record.Spread) bool { return lead.Low > 1 && lead.Median > 1.1 }
	switch {
	case ofPando.Rounds == 0:
		return "–"
	case wins(ofPando):
		return fmt.Sprintf("Pando, %.1f times", factor)
	case wins(ofEtcd):
		return fmt.Sprintf("etcd, %.1f times", factor)
	}
	return "a tie"
}
