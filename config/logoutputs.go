package config

import (
	"encoding/json"
	"flag"
	"fmt"
	"slices"
	"strings"

	"pando/internal/logging"
)

// rotation is the flag.Value of --log-rotation-config-json.
type rotation struct{ logging.Rotation }

func (r *rotation) String() string {
	text, _ := json.Marshal(r.Rotation) // numbers and booleans encode
	return string(text)
}

func (r *rotation) Set(text string) error {
	next := r.Rotation
	if err := json.Unmarshal([]byte(text), &next); err != nil {
		return fmt.Errorf(`must be JSON like {"maxsize": 100, "maxbackups": 5}: %w`, err)
	}
	if next.MaxSize < 1 || next.MaxAge < 0 || next.MaxBackups < 0 {
		return fmt.Errorf("maxsize must be at least 1 (MB), the other numbers at least 0")
	}
	r.Rotation = next
	return nil
}

// outputs is the flag.Value of --log-outputs: a list of stderr, stdout and files.
type outputs []string

func (o *outputs) String() string { return strings.Join(*o, ",") }

// Set knows etcd's other names: default, and the journal, which collects what a service writes to
// stderr.
func (o *outputs) Set(text string) error {
	var all outputs
	for _, name := range SplitList(text) {
		name = strings.TrimPrefix(name, "file://") // etcd takes a file's URL too
		switch strings.ToLower(name) {
		case logging.Stderr, "/dev/stderr", "default", "systemd/journal":
			name = logging.Stderr
		case logging.Stdout, "/dev/stdout":
			name = logging.Stdout
		}
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	*o = all
	return nil
}

func (f *flags) outputFlags(s *flag.FlagSet) {
	f.logOutputs = outputs{logging.Stderr}
	s.Var(&f.logOutputs, "log-outputs",
		"`Where` the log goes: stderr, stdout, a file, or a list of these. If a file cannot be written, Pando "+
			"logs a warning.")
	s.Var(&f.logOutput, "log-output", "`Where` the log goes. This is an older name of --log-outputs.")
	s.BoolVar(&f.rotateLogs, "enable-log-rotation", false,
		"Rotate log files as --log-rotation-config-json specifies.")
	f.logRotation = rotation{logging.Rotation{MaxSize: 100}}
	s.Var(&f.logRotation, "log-rotation-config-json",
		"Log rotation settings, as `JSON`. maxsize is the size in MB at which a file is rotated. maxage is "+
			"the number of days to keep old files, and maxbackups is the number of old files to keep. For these "+
			"two, 0 means no limit.")
}

// logOutputsTo fills in where the log goes.
func (f *flags) logOutputsTo(c *Config) {
	c.LogOutputs = newerSpelling(f, "log-outputs", f.logOutputs, f.logOutput)
	if len(c.LogOutputs) == 0 {
		c.LogOutputs = []string{logging.Stderr}
	}
	if f.rotateLogs {
		c.LogRotation = &f.logRotation.Rotation
	}
}
