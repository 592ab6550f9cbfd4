package logging

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"gopkg.in/natefinch/lumberjack.v2"

	"pando/internal/wait"
)

// The outputs of the log that are no files.
const (
	Stderr = "stderr"
	Stdout = "stdout"
)

// Rotation is when a log file is put aside for a new one, and how many of the old ones stay. Its
// JSON is etcd's.
type Rotation struct {
	MaxSize    int  `json:"maxsize"`    // MB
	MaxAge     int  `json:"maxage"`     // days; 0: no limit
	MaxBackups int  `json:"maxbackups"` // 0: no limit
	LocalTime  bool `json:"localtime"`  // in the names of the old files; otherwise UTC
	Compress   bool `json:"compress"`   // with gzip
}

// openPatience is how long a start waits for a log file to open. A named pipe opens only once it
// has a reader, and a disk may hang.
const openPatience = time.Second

// Outputs are the places where the log goes. Each has its own spool, so that a blocked output
// holds up neither the server nor the other outputs.
type Outputs struct {
	encoder zapcore.Encoder
	stderr  *Spool // gets the errors of the other outputs, even if the log goes elsewhere
	all     []zapcore.WriteSyncer
}

// OpenOutputs opens the named outputs. Files are rotated unless rotation is nil. If a file cannot be
// opened, its error is in problems and the log goes to stderr, so that a missing folder neither stops
// the server nor loses its log.
func OpenOutputs(names []string, rotation *Rotation, encoder zapcore.Encoder) (o *Outputs, problems []error) {
	o = &Outputs{encoder: encoder}
	o.stderr = NewSpool(os.Stderr, SpoolOptions{Notice: o.lossNotice})
	onStderr := false
	for _, name := range names {
		if name == Stderr {
			onStderr = true
		} else if err := o.add(name, rotation); err != nil {
			problems = append(problems, fmt.Errorf("the log is on stderr, because its file cannot be written: %w", err))
			onStderr = true
		}
	}
	if onStderr {
		o.all = append(o.all, o.stderr)
	}
	return o, problems
}

// All writes to every output.
func (o *Outputs) All() zapcore.WriteSyncer { return zapcore.NewMultiWriteSyncer(o.all...) }

// Errors writes to stderr, and is meant for the errors of the logger itself.
func (o *Outputs) Errors() zapcore.WriteSyncer { return o.stderr }

// add adds an output. If the output is slow to open, its lines wait as they do for a blocked write.
func (o *Outputs) add(name string, rotation *Rotation) error {
	open := sync.OnceValues(func() (zapcore.WriteSyncer, error) { return openOutput(name, rotation) })
	if wait.AtMost(openPatience, func() { _, _ = open() }) {
		if _, err := open(); err != nil {
			return err
		}
	}
	failed := func(err error) {
		_, _ = o.stderr.Write(o.warning("cannot write to the log", zap.String("output", name), zap.Error(err)))
	}
	o.all = append(o.all, NewSpool(pendingOutput(open), SpoolOptions{Notice: o.lossNotice, Failed: failed}))
	return nil
}

func (o *Outputs) lossNotice(lost int) []byte {
	return o.warning("log lines were dropped, because this output was blocked or failed", zap.Int("lines", lost))
}

// warning encodes a line about one output. Such a line is written at every log level.
func (o *Outputs) warning(text string, fields ...zap.Field) []byte {
	line, err := o.encoder.EncodeEntry(zapcore.Entry{Level: zap.WarnLevel, Time: time.Now(), Message: text}, fields)
	if err != nil {
		return nil
	}
	return line.Bytes()
}

// pendingOutput waits until an output is open, and returns that output.
type pendingOutput func() (zapcore.WriteSyncer, error)

// Write implements zapcore.WriteSyncer, as Sync does.
func (open pendingOutput) Write(line []byte) (int, error) {
	out, err := open()
	if err != nil {
		return 0, err
	}
	return out.Write(line)
}

func (open pendingOutput) Sync() error {
	out, err := open()
	if err != nil {
		return err
	}
	return out.Sync()
}

// openOutput opens stdout or a file, which lines are added to. The file stays open as long as the
// process runs. Its lines are durable after the logger's Sync, unless the file is rotated.
func openOutput(name string, rotation *Rotation) (zapcore.WriteSyncer, error) {
	if name == Stdout {
		return os.Stdout, nil
	}
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return nil, err
	}
	file, err := os.OpenFile(name, os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o644)
	if err != nil || rotation == nil {
		return file, err
	}
	if err := file.Close(); err != nil {
		return nil, err
	}
	return zapcore.AddSync(&lumberjack.Logger{
		Filename: name, MaxSize: rotation.MaxSize, MaxAge: rotation.MaxAge, MaxBackups: rotation.MaxBackups,
		LocalTime: rotation.LocalTime, Compress: rotation.Compress,
	}), nil
}
