package transport

import (
	"context"
	"errors"
	"slices"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// routineWarnings are those of rafthttp that every stop of a member causes, several times each.
var routineWarnings = []string{
	"closed TCP streaming connection with remote peer",
	"lost TCP streaming connection with remote peer",
	firstFailure,
	"failed to close connection with remote peer",
	"failed to close remote peer connection",
	"rejected stream from remote peer because it was removed",
}

// isRoutine reports whether a field shows that a line is only about a peer that is away, a stop or
// a change of the members.
func isRoutine(f zapcore.Field) bool {
	err, _ := f.Interface.(error)
	return f.Key == "remote-peer-active" && f.Integer == 0 || errors.Is(err, context.Canceled) ||
		errors.Is(err, errStopped) || errors.Is(err, errNotAMember)
}

// logUnprocessed warns of a message that the Handler has refused.
func (t *Transport) logUnprocessed(from uint64, err error) {
	if !isRoutine(zap.Error(err)) {
		t.warnSeldom("cannot process a raft message", zap.String("from", t.cfg.Name(from)), zap.Error(err))
	}
}

// warnSeldom logs a warning that a peer or a stranger can cause at any rate.
func (t *Transport) warnSeldom(message string, fields ...zap.Field) {
	if dropped, ok := t.lines.Allow(message); ok {
		t.log.Warn(message, append(fields, dropped)...)
	}
}

// quiet returns the logger for rafthttp, which reports on each stream and each dropped message.
// The caller of the transport says which members come and go.
func (t *Transport) quiet() *zap.Logger {
	return t.log.WithOptions(zap.WrapCore(func(c zapcore.Core) zapcore.Core { return quietCore{c, t} }))
}

// quietCore lowers routine lines to the level debug, and drops most repeats of a warning.
type quietCore struct {
	zapcore.Core
	t *Transport
}

// With implements zapcore.Core, as Check and Write do.
func (c quietCore) With(fields []zapcore.Field) zapcore.Core {
	return quietCore{c.Core.With(fields), c.t}
}

// Enabled lets Check see repeatedFailure, which has the level debug.
func (c quietCore) Enabled(zapcore.Level) bool { return true }

// Check puts the decision off until the fields are known.
func (c quietCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !c.Core.Enabled(e.Level) && !isAboutConnection(e) {
		return checked
	}
	return checked.AddCore(e, c)
}

// Write leaves the rest to the wrapped core, which may have conditions of its own.
func (c quietCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	if isAboutConnection(e) {
		c.t.noteConnection(e, fields)
	}
	warns := e.Level == zapcore.WarnLevel || e.Level == zapcore.ErrorLevel
	routine := slices.Contains(routineWarnings, e.Message) || slices.ContainsFunc(fields, isRoutine)
	if e.Level == zapcore.InfoLevel || warns && routine {
		e.Level = zapcore.DebugLevel
	}
	if warns && !routine {
		dropped, ok := c.t.lines.Allow(e.Message)
		if !ok {
			return nil
		}
		fields = append(slices.Clip(fields), dropped)
	}
	c.Core.Check(e, nil).Write(fields...)
	return nil
}
