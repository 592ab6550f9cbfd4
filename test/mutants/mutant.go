package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/rogpeppe/go-internal/txtar"
)

// mutant is one bug, as a file in testdata describes it.
type mutant struct {
	name  string
	file  string // relative to the module's root
	suite suite
	edits []edit
}

// edit replaces a text that occurs once in a file.
type edit struct{ old, new string }

// readMutants returns all mutants of the module at root.
func readMutants(root string) ([]mutant, error) {
	names, err := filepath.Glob(filepath.Join(root, "test/mutants/testdata/*.txt"))
	if err != nil {
		return nil, err
	}
	var all []mutant
	for _, name := range names {
		m, err := readMutant(name)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		all = append(all, m)
	}
	return all, nil
}

func readMutant(name string) (mutant, error) {
	archive, err := txtar.ParseFile(name)
	if err != nil {
		return mutant{}, err
	}
	m := mutant{name: strings.TrimSuffix(filepath.Base(name), ".txt")}
	for line := range strings.Lines(string(archive.Comment)) {
		switch field, value, _ := strings.Cut(strings.TrimSpace(line), ": "); field {
		case "file":
			m.file = value
		case "suite":
			m.suite = suiteNamed(value)
		}
	}
	if m.file == "" || m.suite.folder == "" {
		return m, errors.New("a line with `file:` or `suite:` is missing")
	}
	parts := archive.Files
	text := func(f txtar.File) string { return strings.TrimSuffix(string(f.Data), "\n") }
	for len(parts) >= 2 && parts[0].Name == "replace" && parts[1].Name == "with" {
		m.edits = append(m.edits, edit{text(parts[0]), text(parts[1])})
		parts = parts[2:]
	}
	if len(m.edits) == 0 || len(parts) > 0 {
		return m, errors.New("want pairs of `-- replace --` and `-- with --`")
	}
	return m, nil
}

// source returns the mutant's file with the bug in it.
func (m mutant) source(root string) (string, error) {
	sound, err := os.ReadFile(filepath.Join(root, m.file))
	if err != nil {
		return "", err
	}
	text := string(sound)
	for _, e := range m.edits {
		if n := strings.Count(text, e.old); n != 1 {
			return "", fmt.Errorf("%s has this text %d times, not once:\n%s", m.file, n, e.old)
		}
		text = strings.Replace(text, e.old, e.new, 1)
	}
	return text, nil
}

// plant writes an overlay for the go command into dir, and returns its name. The checkout stays as it is.
func (m mutant) plant(root, dir string) (overlay string, err error) {
	source, err := m.source(root)
	if err != nil {
		return "", err
	}
	faulty, overlay := filepath.Join(dir, "faulty.go"), filepath.Join(dir, "overlay.json")
	mapping, err := json.Marshal(map[string]any{"Replace": map[string]string{filepath.Join(root, m.file): faulty}})
	if err != nil {
		return "", err
	}
	return overlay, errors.Join(os.WriteFile(faulty, []byte(source), 0o600), os.WriteFile(overlay, mapping, 0o600))
}
