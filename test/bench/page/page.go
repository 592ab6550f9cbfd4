// Package page writes docs/reference/performance.md, docs/dev/benchmarks.md and their plots from a record and
// nothing else: the same record makes the same pages.
package page

import (
	"bytes"
	"embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"

	"pando/test/bench/record"
)

//go:embed *.md.tmpl
var templates embed.FS

// view is a record as the template sees it.
type view struct {
	*record.Record
	subjects []string        // names, Pando first, then etcd 3.4
	drawn    map[string]bool // by the name of the plot
}

func newView(r *record.Record) *view {
	v := &view{Record: r}
	for _, name := range []string{record.Pando, record.Etcd34} {
		if slices.ContainsFunc(r.Subjects(), func(s record.Subject) bool { return s.Name == name }) {
			v.subjects = append(v.subjects, name)
		}
	}
	for _, s := range r.Subjects() {
		if !slices.Contains(v.subjects, s.Name) {
			v.subjects = append(v.subjects, s.Name)
		}
	}
	return v
}

// Write writes both pages below dir, and the plots in benchmarks/ there, which has to exist.
func Write(r *record.Record, dir string) error {
	if r.Latest() == nil {
		return fmt.Errorf("there is nothing to write a page of in %s", dir)
	}
	v := newView(r)
	var err error
	if v.drawn, err = v.plots(filepath.Join(dir, "benchmarks")); err != nil {
		return err
	}
	pages, err := template.ParseFS(templates, "*.md.tmpl")
	if err != nil {
		return err
	}
	for _, name := range []string{"reference/performance.md", "dev/benchmarks.md"} {
		var b bytes.Buffer
		if err := pages.ExecuteTemplate(&b, filepath.Base(name)+".tmpl", v); err != nil {
			return err
		}
		if err := os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(dir, name), b.Bytes(), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// Summary is what a run prints at its end.
func Summary(r *record.Record) string {
	v := newView(r)
	measured := slices.DeleteFunc(slices.Clone(requirements), func(q requirement) bool { return !v.Has(q.measure) })
	return v.targets(measured) + "\n" + v.Regressions()
}

// Failed lists the turns that failed.
func (v *view) Failed() string {
	var b strings.Builder
	for _, s := range v.Failures() {
		fmt.Fprintf(&b, "- %s: %s\n", s.Turn(), s.Failed)
	}
	return b.String()
}

// Has reports whether a measure has any figures.
func (v *view) Has(measure string) bool {
	return slices.ContainsFunc(v.Samples, func(s record.Sample) bool { return s.Measure == measure && len(s.Values) > 0 })
}

// V3Beside34 reports whether the v3 API of etcd 3.4 was measured.
func (v *view) V3Beside34() bool { return v.of(record.Etcd34, rowOf("v3", "put-cpu-us")).Rounds > 0 }

// HasFeatures reports whether one of the Go benchmarks has any.
func (v *view) HasFeatures() bool {
	return slices.ContainsFunc(record.Benchmarks, func(b record.Benchmark) bool { return v.Has(b.Measure) })
}

// Plot is a plot's place in the page; nothing if it was not drawn.
func (v *view) Plot(name, alternative string) string {
	if !v.drawn[name] {
		return ""
	}
	return fmt.Sprintf("![%s](../benchmarks/%s.svg)\n", alternative, name)
}

// Latencies are the plots of latency, for the page in dev/.
func (v *view) Latencies() string {
	var b strings.Builder
	for _, l := range loads {
		b.WriteString(v.Plot("latency-"+l.measure, "Latency percentiles: "+l.name))
	}
	b.WriteString(v.Plot("fill", "Latency of PUT over time while a server is filled"))
	return b.String()
}

// Machine is what the figures were taken on, in one line.
func (v *view) Machine() string {
	m := v.Runs[0].Machine
	return fmt.Sprintf("%d cores of %s, %s of memory, %s, and the data on %s", m.Cores, m.CPU, byteSize.text(float64(m.Memory)), m.Kernel, m.FileSystem)
}

// Quick reports whether the figures are those of a quick run.
func (v *view) Quick() bool { return v.Latest().Quick }

// Versions names the versions of Pando that the figures are of.
func (v *view) Versions() string { return strings.Join(v.versions(), " and ") }

// versions are in the order in which they were measured.
func (v *view) versions() (all []string) {
	for _, r := range v.Runs {
		if !slices.Contains(all, r.Version()) {
			all = append(all, r.Version())
		}
	}
	return all
}

// versionOf is the version of Pando that a measure was taken on.
func (v *view) versionOf(measure string) string {
	for _, r := range v.Runs {
		if slices.Contains(r.Measures, measure) {
			return r.Version()
		}
	}
	return ""
}
