package process

import (
	"strconv"
	"strings"
	"unicode"

	"go.uber.org/zap/buffer"
	"go.uber.org/zap/zapcore"

	"pando/internal/network/urls"
)

// safeEncoder keeps the passwords of URLs out of the log, whoever writes the line.
type safeEncoder struct {
	zapcore.Encoder
	// plain says that the encoder writes a message as it is. A key's name in a message could then
	// begin a line of its own.
	plain bool
}

// Clone implements zapcore.Encoder, as EncodeEntry does.
func (e safeEncoder) Clone() zapcore.Encoder { return safeEncoder{e.Encoder.Clone(), e.plain} }

func (e safeEncoder) EncodeEntry(entry zapcore.Entry, fields []zapcore.Field) (*buffer.Buffer, error) {
	if e.plain {
		entry.Message = escapeControls(entry.Message)
	}
	line, err := e.Encoder.EncodeEntry(entry, fields)
	if err != nil {
		return nil, err
	}
	safe := urls.WithoutPasswords(line.Bytes()) // a copy
	line.Reset()
	line.AppendBytes(safe)
	return line, nil
}

func escapeControls(text string) string {
	var b strings.Builder
	for _, r := range text {
		if unicode.IsControl(r) {
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
