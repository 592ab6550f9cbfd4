package transport

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"golang.org/x/time/rate"
)

// routineWarnings are those of rafthttp that every stop of a member causes, several times each.
var routineWarnings = []string{
	"closed TCP streaming connection with remote peer",
	"lost TCP streaming connection with remote peer",
	"peer became inactive (message send to peer failed)",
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
		t.log.Warn("cannot process a raft message", zap.String("from", t.cfg.Name(from)), zap.Error(err))
	}
}

// quiet returns the logger for rafthttp, which reports on each stream and each dropped message.
// The caller of the transport says which members come and go.
func quiet(log *zap.Logger) *zap.Logger {
	return log.WithOptions(zap.WrapCore(func(c zapcore.Core) zapcore.Core { return quietCore{c, new(sync.Map)} }))
}

// quietCore lowers routine lines to the level debug, and drops most repeats of a warning.
type quietCore struct {
	zapcore.Core
	repeats *sync.Map // a *rate.Sometimes for each of rafthttp's fixed messages
}

// With implements zapcore.Core, as Check and Write do.
func (c quietCore) With(fields []zapcore.Field) zapcore.Core {
	return quietCore{c.Core.With(fields), c.repeats}
}

// Check puts the decision off until the fields are known.
func (c quietCore) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !c.Enabled(e.Level) {
		return checked
	}
	return checked.AddCore(e, c)
}

// Write leaves the rest to the wrapped core, which may have conditions of its own.
func (c quietCore) Write(e zapcore.Entry, fields []zapcore.Field) error {
	warns := e.Level == zapcore.WarnLevel || e.Level == zapcore.ErrorLevel
	routine := slices.Contains(routineWarnings, e.Message) || slices.ContainsFunc(fields, isRoutine)
	if e.Level == zapcore.InfoLevel || warns && routine {
		e.Level = zapcore.DebugLevel
	}
	write := func() { c.Core.Check(e, nil).Write(fields...) }
	if !warns {
		write()
		return nil
	}
	seldom, _ := c.repeats.LoadOrStore(e.Level.String()+e.Message, &rate.Sometimes{First: 5, Interval: 10 * time.Second})
	seldom.(*rate.Sometimes).Do(write)
	return nil
}
