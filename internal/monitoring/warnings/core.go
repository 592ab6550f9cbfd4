package warnings

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pando/internal/host"
	"pando/internal/logging"
)

const (
	// maxText bounds the message and the details together, so that a whole entry fits into 1 KiB.
	maxText    = 800
	maxMessage = 600
	// maxClientField leaves room for a client's address after the long name that the client has chosen.
	maxClientField = 250
)

// omittedFields are not kept, except for a duration such as that of a password check.
var omittedFields = []string{logging.AdviceKey, "stack", "value", "password", "token"}

// urlSecrets matches a URL, and captures the parts around its login and before its query string.
var urlSecrets = regexp.MustCompile(`(://)(?:[^\s"/]*@)?([^\s"?]*)(?:\?[^\s"]*)?`)

// Attach returns a logger that also fills a List. A logger that Attach has returned keeps its List.
func Attach(log *zap.Logger) (*zap.Logger, *List) {
	if known, ok := log.Core().(attached); ok {
		return log, known.list
	}
	list := &List{changed: make(chan struct{}, 1)}
	return log.WithOptions(zap.WrapCore(func(output zapcore.Core) zapcore.Core {
		return attached{zapcore.NewTee(&core{list: list}, output), list} // the output may block, so it comes last
	})), list
}

type attached struct {
	zapcore.Core
	list *List
}

// core turns log lines into entries.
type core struct {
	list   *List
	fields []zap.Field // of Logger.With
}

// Enabled implements zapcore.Core, as the methods below do.
func (c *core) Enabled(level zapcore.Level) bool { return level >= zap.InfoLevel }

func (c *core) Sync() error { return nil }

func (c *core) With(fields []zap.Field) zapcore.Core {
	return &core{c.list, slices.Concat(c.fields, fields)}
}

func (c *core) Check(line zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	if !c.Enabled(line.Level) {
		return checked
	}
	return checked.AddCore(line, c)
}

func (c *core) Write(line zapcore.Entry, fields []zap.Field) error {
	c.list.record(line.Level, line.Message, slices.Concat(fields, c.fields)...)
	if line.Level == zap.FatalLevel { // zap is about to end the process
		c.list.stopSaving(stateRunning)
	}
	return nil
}

// record adds a log line to the list, if its level and its marks ask for that.
func (l *List) record(level zapcore.Level, message string, fields ...zap.Field) {
	has := func(mark zap.Field) bool { return slices.ContainsFunc(fields, mark.Equals) }
	wanted := level >= zap.WarnLevel || has(logging.MarkKeep) || has(logging.MarkRoutine)
	if !wanted || has(logging.MarkOmit) {
		return
	}
	now := host.Now().UTC()
	e := Entry{
		Level: min(level, zap.ErrorLevel).String(), Message: clean(message, maxMessage),
		First: now, Last: now, Count: 1, Clients: has(logging.MarkClients), Routine: has(logging.MarkRoutine),
	}
	e.setDetails(fields)
	e.classify()
	l.add(&e)
}

// setDetails writes fields as name=value.
func (e *Entry) setDetails(fields []zap.Field) {
	limit := maxText
	if e.Clients {
		limit = maxClientField
	}
	var pairs []string
	for _, f := range fields {
		omitted := f.Type != zapcore.DurationType && slices.Contains(omittedFields, f.Key)
		if f.Type == zapcore.SkipType || omitted {
			continue
		}
		encoded := zapcore.NewMapObjectEncoder()
		f.AddTo(encoded)
		text := fmt.Sprint(encoded.Fields[f.Key])
		switch value := encoded.Fields[f.Key].(type) {
		case time.Duration:
			text = value.Round(time.Millisecond).String()
		case time.Time:
			text = value.Format(time.RFC3339)
		}
		pairs = append(pairs, f.Key+"="+quote(clean(text, limit)))
	}
	e.Details = clean(strings.Join(pairs, " "), maxText-len(e.Message))
}

// quote keeps a client's text from posing as another field.
func quote(text string) string {
	if !strings.ContainsAny(text, ` "=`) {
		return text
	}
	return `"` + strings.ReplaceAll(text, `"`, `'`) + `"`
}

// clean removes logins and query strings from URLs, escapes control characters, and cuts the text
// to at most limit bytes.
func clean(text string, limit int) string {
	const ellipsis = "..."
	var out strings.Builder
	for _, c := range urlSecrets.ReplaceAllString(text, "$1$2") {
		piece := string(c)
		if !unicode.IsPrint(c) {
			piece = strings.Trim(strconv.QuoteRuneToASCII(c), "'")
		}
		if out.Len()+len(piece) > limit-len(ellipsis) {
			return out.String() + ellipsis
		}
		out.WriteString(piece)
	}
	return out.String()
}
