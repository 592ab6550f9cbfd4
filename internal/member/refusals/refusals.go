// Package refusals logs the requests that either API answers with an error, once a minute for each
// reason and client. It leaves out the results that a working client gets every day, and any text
// that may quote a value, a password or a query string.
package refusals

import (
	"cmp"
	"errors"
	"net/http"
	"regexp"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/internal/logging"
	"pando/internal/member/outcome"
	"pando/store"
)

// Reason is what the log may say about an error. The zero Reason is not logged.
type Reason struct {
	Text   string // the server's own words, which do not vary with the request
	Detail string // may name a key or a size
	Failed bool   // the fault is the server's, and a write may still take effect

	unexpected bool // the line is an error
}

// V2Off is logged without a warning, because Pando's own commands learn from it which API to use.
var V2Off = Reason{Text: "the v2 API is off; --enable-v2 turns it on"}

// WarningsDenied is logged without a warning, because `pando status` cannot know its user's rights
// before it asks.
var WarningsDenied = Reason{Text: "only root may read the recent warnings"}

// HiddenDenied is logged without a warning, because `pando export` and other commands then read the
// directory without its hidden keys.
var HiddenDenied = Reason{Text: "only root may list hidden keys"}

// V2 returns the reason for a response of the v2 API with an error and its HTTP status.
func V2(err error, httpStatus int) Reason {
	r := Reason{Text: http.StatusText(httpStatus), Failed: httpStatus >= http.StatusInternalServerError}
	e, coded := errors.AsType[*store.Error](err)
	switch {
	case coded && e.Code <= store.CodeDirNotEmpty, httpStatus == http.StatusNotFound, httpStatus == http.StatusConflict:
		return Reason{}
	case httpStatus == http.StatusUnauthorized:
		r.Text = "Insufficient credentials"
	case coded && r.Failed:
		r.Text = cmp.Or(e.Cause, e.Message)
	case coded && e.Code == store.CodeInvalidForm:
		r.Text, r.Detail = e.Message, formFaults.FindString(e.Cause)
	case coded:
		r.Text = e.Message
	case r.Failed:
		r.Text = withoutHint(err)
		r.unexpected = httpStatus == http.StatusInternalServerError && outcome.KindOf(err) == 0
	}
	return r
}

// formFaults matches the words that say what is wrong with a form. The rest of a cause may quote a value.
var formFaults = regexp.MustCompile(`^(http: POST too large|invalid URL escape|invalid semicolon separator|` +
	`(unknown )?Content-Encoding|unexpected EOF|the body (is|has|gives) [\w -]+|number of URL [\w ]+)`)

// withoutHint leaves out advice that would be harmful once the cluster has recovered.
func withoutHint(err error) string {
	if e, ok := errors.AsType[*outcome.Error](err); ok {
		return e.Message
	}
	return err.Error()
}

// V3 returns the reason for an error of the v3 API.
func V3(err error) Reason {
	s, ok := status.FromError(err)
	if !ok || s.Code() == codes.OK || s.Code() == codes.Canceled || s.Code() == codes.NotFound || everydayV3[s.Message()] {
		return Reason{} // errors without a status come from a connection that has ended
	}
	_, known := rpctypes.Error(err).(rpctypes.EtcdError)
	switch code := s.Code(); {
	case known, code == codes.Unavailable:
		return Reason{Text: s.Message(), Failed: code == codes.Unavailable}
	case code == codes.DeadlineExceeded: // a client has ended its stream
		return Reason{}
	case code == codes.InvalidArgument, code == codes.Unknown, code == codes.Internal: // may quote the request
		return Reason{Text: code.String(), Failed: code != codes.InvalidArgument}
	}
	return Reason{Text: s.Code().String(), Detail: s.Message()}
}

// everydayV3 has the counterparts of v2's errors 100 to 108, and the errors after which clients
// log in or connect again by themselves.
var everydayV3 = map[string]bool{
	rpctypes.ErrKeyNotFound.Error():      true,
	rpctypes.ErrLeaseExist.Error():       true,
	rpctypes.ErrUserNotFound.Error():     true,
	rpctypes.ErrUserAlreadyExist.Error(): true,
	rpctypes.ErrRoleNotFound.Error():     true,
	rpctypes.ErrRoleAlreadyExist.Error(): true,
	rpctypes.ErrAuthNotEnabled.Error():   true,
	rpctypes.ErrInvalidAuthToken.Error(): true,
	rpctypes.ErrAuthOldRevision.Error():  true,
	rpctypes.ErrStopped.Error():          true,
}

const tokensPath = "/v2/tokens"

// Request says who has asked for what. Empty fields are left out.
type Request struct {
	Method, Path, From, User string
	Key                      []byte
}

// Log limits the lines of one API. The zero value is ready, and any goroutine may use it.
type Log struct{ lines logging.Limiter }

// Write warns of a request. It calls describe only if the reason is worth a line.
func (l *Log) Write(log *zap.Logger, why Reason, describe func() Request) {
	if why.Text == "" {
		return
	}
	r := describe()
	note, ok := l.lines.AllowClient(why.Text, r.User, r.From)
	if !ok {
		return
	}
	what := "a request was refused: "
	if why.Failed {
		what = "a request failed: "
	}
	if strings.HasPrefix(r.Path, tokensPath) { // the client may have sent a whole token in place of its ID
		r.Path = tokensPath
	}
	level := zap.WarnLevel
	switch {
	case why.unexpected:
		level = zap.ErrorLevel
	case why == WarningsDenied, why == HiddenDenied:
		level = zap.InfoLevel
	case why == V2Off:
		level, log = zap.InfoLevel, log.With(logging.MarkRoutine)
	}
	log.Log(level, what+why.Text, field("from", r.From), field("user", r.User), field("method", r.Method),
		field("path", r.Path), field("key", string(r.Key)), field("error", why.Detail), note, logging.MarkClients)
}

func field(name, text string) zap.Field {
	if text == "" {
		return zap.Skip()
	}
	return zap.String(name, logging.Shorten(text))
}
