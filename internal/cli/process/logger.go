package process

import (
	"strings"
	"sync/atomic"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pando/config"
	"pando/internal/logging"
)

// NewLogger writes to where the configuration says, as lines for people or as JSON. setLevel changes what is logged
// while it runs: it sets one level for all packages, by etcd's name for it, or returns false.
//
// A blocked output does not block the logger. Its lines wait in a queue, so call Sync before the process exits.
func NewLogger(cfg *config.Config) (log *zap.Logger, setLevel func(name string) bool) {
	ec := zap.NewProductionEncoderConfig()
	ec.EncodeTime = zapcore.TimeEncoderOfLayout("2006-01-02 15:04:05.000000")
	ec.EncodeDuration = zapcore.StringDurationEncoder
	enc := zapcore.NewJSONEncoder
	if cfg.LogFormat != "json" {
		ec.EncodeLevel = zapcore.CapitalLevelEncoder
		ec.ConsoleSeparator = " "
		ec.NameKey = ""
		enc = zapcore.NewConsoleEncoder
	}
	levels := new(atomic.Pointer[levelTable])
	levels.Store(newLevelTable(cfg.LogLevel, cfg.PackageLevels))
	encoder := safeEncoder{enc(ec), cfg.LogFormat != "json"}
	outputs, problems := logging.OpenOutputs(cfg.LogOutputs, cfg.LogRotation, encoder)
	core := zapcore.NewCore(encoder, outputs.All(), zapcore.DebugLevel)
	log = zap.New(&levelled{core, levels}, zap.ErrorOutput(outputs.Errors()))
	for _, err := range problems {
		log.Warn(err.Error())
	}
	return log, func(name string) bool {
		level, ok := config.EtcdLogLevel(name)
		if ok {
			levels.Store(newLevelTable(level, nil))
		}
		return ok
	}
}

// levelTable has the lowest levels that are logged: one, and others for single packages. It never changes.
type levelTable struct {
	all, lowest zapcore.Level
	packages    map[string]zapcore.Level
}

func newLevelTable(all zapcore.Level, packages map[string]zapcore.Level) *levelTable {
	t := &levelTable{all: all, lowest: all, packages: packages}
	for _, level := range packages {
		t.lowest = min(t.lowest, level)
	}
	return t
}

// of is the level of a logger: that of its package, which its name begins with.
func (t *levelTable) of(name string) zapcore.Level {
	pkg, _, _ := strings.Cut(name, ".")
	if level, ok := t.packages[pkg]; ok {
		return level
	}
	return t.all
}

// levelled lets through what its levels say.
type levelled struct {
	zapcore.Core
	levels *atomic.Pointer[levelTable]
}

// Enabled leaves warnings and above to Check. Otherwise zap.IncreaseLevel would complain on standard
// error that such a level is no increase.
func (c *levelled) Enabled(level zapcore.Level) bool {
	return level >= min(c.levels.Load().lowest, zapcore.WarnLevel)
}

func (c *levelled) With(fields []zapcore.Field) zapcore.Core {
	return &levelled{c.Core.With(fields), c.levels}
}

func (c *levelled) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if e.Level < c.levels.Load().of(e.LoggerName) {
		return to
	}
	return to.AddCore(e, c.Core)
}
