package transport

import (
	"slices"
	"strings"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
)

// notKnownYet is in rafthttp's error for a stream that the peer has refused with errNotYet.
const notKnownYet = "failed to find local node"

// quietWhileJoining returns the logger for rafthttp. A member that joins takes messages at once, and
// streams only when it has caught up. rafthttp would warn many times a second until then.
func quietWhileJoining(log *zap.Logger) *zap.Logger {
	return log.WithOptions(zap.WrapCore(func(c zapcore.Core) zapcore.Core { return quietCore{c} }))
}

// quietCore drops the lines whose error has notKnownYet.
type quietCore struct{ zapcore.Core }

// With implements zapcore.Core, as Check and Write do.
func (c quietCore) With(fields []zapcore.Field) zapcore.Core { return quietCore{c.Core.With(fields)} }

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
	if !expected {
		c.Core.Check(e, nil).Write(fields...)
	}
	return nil
}
