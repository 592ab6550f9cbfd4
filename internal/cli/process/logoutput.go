package process

import (
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"gopkg.in/natefinch/lumberjack.v2"

	"pando/config"
	"pando/internal/logging"
	"pando/internal/wait"
)

// openPatience is how long a start waits for a log file to open. A named pipe opens only once it
// has a reader, and a disk may hang.
const openPatience = time.Second

// logOutputs are the places where the log goes. Each has its own spool, so that a blocked output
// holds up neither the server nor the other outputs.
type logOutputs struct {
	encoder zapcore.Encoder
	stderr  *logging.Spool // gets the errors of the other outputs, even if the log goes elsewhere
	all     []zapcore.WriteSyncer
}

// openLog opens all places where the log goes. What cannot be opened is in problems; the log is on
// stderr then, so that a server does not stay down, and its log is not lost, because of a folder
// that is missing.
func openLog(cfg *config.Config, encoder zapcore.Encoder) (o *logOutputs, problems []error) {
	o = &logOutputs{encoder: encoder}
	o.stderr = logging.NewSpool(os.Stderr, logging.SpoolOptions{Notice: o.lossNotice})
	onStderr := false
	for _, name := range cfg.LogOutputs {
		if name == config.Stderr {
			onStderr = true
		} else if err := o.add(name, cfg.LogRotation); err != nil {
			problems = append(problems, fmt.Errorf("the log is on stderr, because its file cannot be written: %w", err))
			onStderr = true
		}
	}
	if onStderr {
		o.all = append(o.all, o.stderr)
	}
	return o, problems
}

// add adds an output. If the output is slow to open, its lines wait as they do for a blocked write.
func (o *logOutputs) add(name string, rotation *config.LogRotation) error {
	open := sync.OnceValues(func() (zapcore.WriteSyncer, error) { return openOutput(name, rotation) })
	if wait.AtMost(openPatience, func() { _, _ = open() }) {
		if _, err := open(); err != nil {
			return err
		}
	}
	failed := func(err error) {
		_, _ = o.stderr.Write(o.warning("cannot write to the log", zap.String("output", name), zap.Error(err)))
	}
	o.all = append(o.all, logging.NewSpool(pendingOutput(open), logging.SpoolOptions{Notice: o.lossNotice, Failed: failed}))
	return nil
}

func (o *logOutputs) lossNotice(lost int) []byte {
	return o.warning("log lines were dropped, because this output was blocked or failed", zap.Int("lines", lost))
}

// warning encodes a line about one output. Such a line is written at every log level.
func (o *logOutputs) warning(text string, fields ...zap.Field) []byte {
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
func openOutput(name string, rotation *config.LogRotation) (zapcore.WriteSyncer, error) {
	if name == config.Stdout {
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
