package server

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"

	"pando/test/harness/environ"
)

// sourcesTemplate makes `go list` print the folders, Go files and embedded files of our packages.
// A folder changes when a file is added to it.
const sourcesTemplate = `{{if and .Module .Module.Main}}{{$dir := .Dir}}{{println $dir}}
{{- range .GoFiles}}{{$dir}}/{{println .}}{{end}}
{{- range .IgnoredGoFiles}}{{$dir}}/{{println .}}{{end}}
{{- range .EmbedFiles}}{{$dir}}/{{println .}}{{end}}{{end}}`

// noteSources makes `go test` repeat a test when the binary's source has changed. Go's cache knows
// only a test's imports and the files that the test process has looked at, so this looks at them all.
var noteSources = sync.OnceValue(func() error {
	if !resultIsCached() {
		return nil
	}
	root, err := moduleRoot()
	if err != nil {
		return err
	}
	list := exec.Command("go", "list", "-buildvcs=false", "-deps", "-f", sourcesTemplate, ".")
	list.Dir, list.Env = root, environ.ForDownloads()
	names, err := list.Output()
	if err != nil {
		return fmt.Errorf("cannot list the binary's source: %w", err)
	}
	for name := range strings.Lines(string(names)) {
		if _, err := os.Stat(strings.TrimSuffix(name, "\n")); err != nil {
			return err
		}
	}
	return nil
})

// resultIsCached reports whether `go test` records the files that this process looks at. With
// -count=1, as in the make targets, it does not.
func resultIsCached() bool {
	log := flag.Lookup("test.testlogfile")
	return log != nil && log.Value.String() != ""
}
