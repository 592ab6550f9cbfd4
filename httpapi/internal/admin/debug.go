package admin

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/pprof"
	"os"
	"runtime"
	"strings"
	"syscall"

	"go.uber.org/zap"

	"pando/config"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
)

// Debug serves /debug/vars and /config/local/log.
type Debug struct {
	EngineStatus func(context.Context) (json.RawMessage, error) // a nil result is shown as null
	SetLogLevel  func(name string) (known bool)
	Logger       *zap.Logger
}

// ServeLogLevel sets the level for as long as the process runs.
func (d *Debug) ServeLogLevel(w http.ResponseWriter, r *http.Request) {
	const longest = 4 << 10 // of a body, in bytes
	var in struct{ Level string }
	err := json.NewDecoder(io.LimitReader(r.Body, longest)).Decode(&in)
	if err != nil {
		parse.AbortIfTimedOut(err)
		wire.WriteMessage(w, http.StatusBadRequest, "Invalid json body")
		return
	}
	if !d.SetLogLevel(in.Level) {
		wire.WriteMessage(w, http.StatusBadRequest, "Invalid log level "+in.Level)
		return
	}
	d.Logger.Info("log level changed", zap.String("level", in.Level), zap.String("remote", r.RemoteAddr))
	w.WriteHeader(http.StatusNoContent)
}

// ServeVars answers as package expvar does, with etcd's names. It is written by hand because expvar is one for the process,
// and there may be several servers in it.
func (d *Debug) ServeVars(w http.ResponseWriter, r *http.Request) {
	var files syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files); err != nil {
		d.Logger.Debug("cannot read the limit of open files", zap.Error(err))
	}
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	engine, err := d.EngineStatus(r.Context())
	if err != nil && !errors.Is(err, r.Context().Err()) {
		d.Logger.Debug("raft status unavailable", zap.Error(err))
	}
	w.Header()["Content-Type"] = []string{"application/json; charset=utf-8"}
	separator := "{\n"
	for _, v := range []struct {
		name  string
		value any
	}{{"cmdline", config.RedactedArgs(os.Args)}, {"file_descriptor_limit", files.Cur}, {"memstats", memory}, {"raft.status", engine}} {
		text, err := json.Marshal(v.value)
		if err != nil {
			d.Logger.Error("cannot encode a variable of /debug/vars", zap.String("name", v.name), zap.Error(err))
			text = []byte("null")
		}
		_, _ = io.WriteString(w, separator+`"`+v.name+`": `+string(text))
		separator = ",\n"
	}
	_, _ = io.WriteString(w, "\n}\n")
}

// serveCommandLine responds as pprof.Cmdline does, but without secrets.
func serveCommandLine(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = io.WriteString(w, strings.Join(config.RedactedArgs(os.Args), "\x00"))
}

// ServeProfile serves the profiles of the whole process. Nothing else may reach the handlers: one of them holds a processor
// for as long as it is told to.
func ServeProfile(w http.ResponseWriter, r *http.Request) {
	var serve http.HandlerFunc
	switch name := strings.TrimPrefix(r.URL.Path, "/debug/pprof"); name {
	case "", "/":
		serve = pprof.Index
	case "/cmdline":
		serve = serveCommandLine
	case "/profile":
		serve = pprof.Profile
	case "/symbol":
		serve = pprof.Symbol
	case "/trace":
		serve = pprof.Trace
	case "/allocs", "/block", "/goroutine", "/heap", "/mutex", "/threadcreate":
		serve = pprof.Handler(name[1:]).ServeHTTP
	default:
		http.NotFound(w, r)
		return
	}
	wire.Only(http.MethodGet, http.MethodPost).Then(serve).ServeHTTP(w, r)
}
