package httpapi

import (
	"strings"

	"go.uber.org/zap"

	"pando/internal/logging"
)

// errorLog takes the lines of an http.Server. A handler's panic is an error. The other lines are
// about connections, and get the level debug because clients cause them.
type errorLog struct{ log *zap.Logger }

// Write implements io.Writer. Package log calls it once for each message.
func (e errorLog) Write(message []byte) (int, error) {
	text := strings.TrimSpace(string(message))
	if strings.HasPrefix(text, "http: panic") || strings.HasPrefix(text, "http2: panic") {
		reason, stack, _ := strings.Cut(text, "\n")
		e.log.Error("panic while serving a request", zap.String("panic", reason), zap.String("stack", stack), logging.MarkClients)
	} else {
		e.log.Debug(text)
	}
	return len(message), nil
}
