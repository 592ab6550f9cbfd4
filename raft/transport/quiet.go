package transport

import (
	"slices"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"golang.org/x/time/rate"
)

// notKnownYet is in rafthttp's error for a stream that the peer has refused with errNotYet.
const notKnownYet = "failed to find local node"

// quiet returns the logger for rafthttp. A member that joins takes messages at once, and
// streams only when it has caught up. rafthttp would warn many times a second until then. It also
// warns of each message that it drops for a peer that is away.
func quiet(log *zap.Logger) *zap.Logger {
	return log.WithOptions(zap.WrapCore(func(c zapcore.Core) zapcore.Core { return quietCore{c, new(sync.Map)} }))
}

// quietCore drops the lines whose error has notKnownYet, and most repeats of a warning.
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
	expected := slices.ContainsFunc(fields, func(f zapcore.Field) bool {
		err, ok := f.Interface.(error)
		return ok && strings.Contains(err.Error(), notKnownYet)
	})
	write := func() { c.Core.Check(e, nil).Write(fields...) }
	switch {
	case expected:
	case e.Level == zapcore.WarnLevel || e.Level == zapcore.ErrorLevel:
		seldom, _ := c.repeats.LoadOrStore(e.Message, &rate.Sometimes{First: 5, Interval: 10 * time.Second})
		seldom.(*rate.Sometimes).Do(write)
	default:
		write()
	}
	return nil
}
