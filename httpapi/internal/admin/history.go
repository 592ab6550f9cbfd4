package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"time"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/monitoring/audit"
	"pando/internal/monitoring/safejson"
	"pando/internal/security/access"
	"pando/internal/security/traffic"
)

// History serves /v2/history and /v2/top, which tell what the clients of all members have done.
type History struct {
	Server  member
	Cluster *audit.Cluster
	Gate    *gate.Gate
	Now     func() time.Time
}

const (
	// maxLast bounds the parameter last, whose records are kept in memory.
	maxLast = 1000
	// barrierPatience is how long a query waits for the leader. Without one, its result is still worth having.
	barrierPatience = 2 * time.Second
)

// ServeTop lists the busiest clients of all members, or else the members' recent warnings.
func (h *History) ServeTop(w http.ResponseWriter, r *http.Request) error {
	if r.URL.Query().Has("recent") {
		return h.serveWarnings(w, r)
	}
	if _, err := h.authorizeAnew(w, r); err != nil {
		return err
	}
	loads, gaps := h.Cluster.Top(r.Context())
	w.Header()["Content-Type"] = wire.TypeJSON
	text := safejson.Append([]byte(`{"clients":`), loads)
	_, _ = w.Write(append(appendGaps(text, gaps), "}\n"...)) // a client that has gone needs nothing
	return nil
}

func (h *History) serveWarnings(w http.ResponseWriter, r *http.Request) error {
	since, member, err := warningsQuery(r.URL.Query())
	if err != nil {
		return &wire.Failure{Status: http.StatusBadRequest, Cause: err.Error()}
	}
	wire.WriteJSON(w, http.StatusOK, h.Cluster.Warnings(r.Context(), since, member))
	return nil
}

// EarlyWarnings is the check that serves the warnings of a member that waits for its first leader.
// The check of rights would wait for that leader too.
func (h *History) EarlyWarnings(w http.ResponseWriter, r *http.Request) bool {
	since, member, err := warningsQuery(r.URL.Query())
	if err != nil {
		return true
	}
	list, early := h.Cluster.EarlyWarnings(since, member)
	if early {
		wire.WriteJSON(w, http.StatusOK, list)
	}
	return !early
}

// warningsQuery reads the parameters of the recent warnings. member is 0 if all members are wanted.
func warningsQuery(values url.Values) (since string, member uint64, err error) {
	since = values.Get("recent")
	if _, err := audit.ParseSince(since, time.Time{}); err != nil {
		return "", 0, fmt.Errorf("recent %w", err)
	}
	member, err = strconv.ParseUint(cmp.Or(values.Get("member"), "0"), 16, 64)
	if err != nil {
		return "", 0, errors.New("member has to be a member's ID")
	}
	return since, member, nil
}

func appendGaps(text []byte, gaps []audit.Gap) []byte {
	return safejson.Append(append(text, `,"gaps":`...), append([]audit.Gap{}, gaps...))
}

// ServeRecords sends the records of all members that match a query, in bounded memory.
func (h *History) ServeRecords(w http.ResponseWriter, r *http.Request) error {
	query, last, err := historyQuery(r.URL.RawQuery, h.Now())
	if err != nil {
		return &wire.Failure{Status: http.StatusBadRequest, Cause: err.Error()}
	}
	if query.Keys == audit.KeyV2 && !h.Gate.Guard.Serves(h.Server.View(), access.WithV2) {
		return gate.ErrNotServed
	}
	caughtUp, err := h.authorizeAnew(w, r)
	if err != nil {
		return err
	}
	var gaps []audit.Gap
	if !caughtUp {
		gaps = append(gaps, audit.Gap{Message: "the member that was asked reaches no leader: the latest changes may be missing"})
	}
	list := &lineList{out: &paced{w: w}, text: []byte(`{"records":[`)}
	w.Header()["Content-Type"] = wire.TypeJSON
	more, err := h.writeRecords(r.Context(), query, last, list)
	if err != nil || list.end(append(gaps, more...)) != nil {
		panic(http.ErrAbortHandler) // it must not look whole
	}
	_ = http.NewResponseController(w).SetWriteDeadline(time.Time{})
	return nil
}

// authorizeAnew guards the names of keys. It checks the caller again once this member has caught up,
// because passwords may be on by now.
func (h *History) authorizeAnew(w http.ResponseWriter, r *http.Request) (caughtUp bool, err error) {
	ctx, cancel := context.WithTimeout(r.Context(), barrierPatience)
	defer cancel()
	caughtUp = h.Server.ReadBarrier(ctx) == nil
	return caughtUp, h.Gate.AuthorizeOperator(w, r)
}

// writeRecords writes the last records of a query, or all if last is 0.
func (h *History) writeRecords(ctx context.Context, query audit.Query, last int, list *lineList) ([]audit.Gap, error) {
	if last == 0 {
		return h.Cluster.History(ctx, query, list.write)
	}
	latest, err := h.Cluster.Latest(ctx, query, last)
	if err != nil {
		return nil, err
	}
	list.omitted = latest.Omitted
	for _, line := range latest.Lines {
		if err := list.write(line); err != nil {
			return nil, err
		}
	}
	return latest.Gaps, nil
}

// historyQuery reads the parameters of a history. last is 0 if all records are wanted.
func historyQuery(raw string, now time.Time) (q audit.Query, last int, err error) {
	values, err := url.ParseQuery(raw)
	if err != nil {
		return q, 0, err
	}
	switch api := values.Get("api"); {
	case api != "" && api != traffic.V2 && api != traffic.V3:
		return q, 0, errors.New(`api has to be "v2" or "v3"`)
	case !values.Has("key"):
	case api == traffic.V3:
		q.Keys, q.Key = audit.KeyV3, values.Get("key")
	default:
		q.Keys, q.Key = audit.KeyV2, path.Join("/", values.Get("key"))
	}
	if text := values.Get("recursive"); text != "" && !parse.Flag(text, &q.Recursive) {
		return q, 0, errors.New("recursive has to be true or false")
	}
	if text := values.Get("refused"); text != "" {
		q.Refused = new(bool)
		if !parse.Flag(text, q.Refused) {
			return q, 0, errors.New("refused has to be true or false")
		}
	}
	if text := values.Get("last"); text != "" && (!parse.Count(text, &last) || last > maxLast) {
		return q, 0, errors.New("last has to be a number from 1 to 1000")
	}
	if text := values.Get("since"); text != "" {
		if q.Since, err = audit.ParseSince(text, now); err != nil {
			return q, 0, fmt.Errorf("since %w", err)
		}
	}
	return q, last, nil
}

// lineList writes the records of an answer.
type lineList struct {
	out     io.Writer
	text    []byte // that has yet to be sent
	begun   bool
	omitted int // see audit.Latest
}

func (l *lineList) write(line audit.Line) (err error) {
	if l.begun {
		l.text = append(l.text, ',')
	}
	l.text, l.begun = safejson.Append(append(l.text, '\n'), line), true
	if len(l.text) >= wire.ChunkSize {
		_, err = l.out.Write(l.text)
		l.text = l.text[:0]
	}
	return err
}

func (l *lineList) end(gaps []audit.Gap) error {
	_, err := l.out.Write(fmt.Appendf(appendGaps(append(l.text, ']'), gaps), `,"omitted":%d}`+"\n", l.omitted))
	return err
}
