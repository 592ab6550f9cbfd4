package keysapi

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"pando/config/duration"
	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/parse"
	"pando/httpapi/internal/wire"
	"pando/internal/backup/past"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/store"
)

// The past has routes of its own. A server that does not know them answers 404, whereas it would
// ignore a parameter and show its present.
const pastKeysRoute = "/v2/past/keys"

// moment is when a request wants to look. At most one of index, revision and time is set; without any it is now.
type moment struct {
	index, revision *uint64
	time            time.Time

	next bool // the keys that the following write changed are wanted too
}

// clockSlack is how far a client's clock may be ahead.
const clockSlack = 5 * time.Second

func momentOf(query url.Values, now time.Time) (m moment, err error) {
	given := 0
	for _, name := range []string{"index", "revision", "time", "ago"} {
		text := query.Get(name)
		if !query.Has(name) {
			continue
		}
		var n uint64
		var ago time.Duration
		switch given += len(query[name]); name {
		case "index":
			n, err = strconv.ParseUint(text, 10, 64)
			m.index = &n
		case "revision":
			n, err = strconv.ParseUint(text, 10, 63)
			m.revision = &n
		case "time":
			m.time, err = time.Parse(time.RFC3339Nano, strings.ReplaceAll(text, " ", "+"))
		case "ago":
			ago, err = duration.Parse(text, duration.NoUnit)
			m.time = now.Add(-ago)
		}
		switch {
		case err != nil || m == moment{}:
			return m, store.NewError(store.CodeInvalidField, `invalid value for "`+name+`"`, 0)
		case given > 1:
			return m, store.NewError(store.CodeInvalidField, `give only one of "index", "revision", "time" and "ago"`, 0)
		case m.time.After(now.Add(clockSlack)):
			return m, wire.InvalidField("that time is in the future: it is %s", now.UTC().Format(time.RFC3339))
		}
	}
	if query.Has("next") && (m.index == nil || !parse.Flag(query.Get("next"), &m.next)) {
		return m, wire.InvalidField(`"next" has to be true or false, and needs "index"`)
	}
	return m, nil
}

// ServeMoment says which index and revision were current at a time, and how far the past reaches.
func (h *Handler) ServeMoment(w http.ResponseWriter, r *http.Request) {
	var answer struct {
		past.Moment
		Oldest     past.Moment `json:"oldest"`
		Shared     bool        `json:"shared,omitempty"`
		EverShared bool        `json:"everShared,omitempty"`
	}
	query := r.URL.Query()
	m, err := momentOf(query, h.Now())
	if err == nil && (m.index != nil || m.revision != nil) {
		err = store.NewError(store.CodeInvalidField, `this route takes "time" or "ago"`, 0)
	}
	if err == nil {
		err = h.server.WaitReady(r.Context())
	}
	if err == nil && m.time.IsZero() {
		answer.Moment, _ = h.Past.Local(h.Now())
	} else if err == nil {
		answer.Moment, err = h.Past.When(r.Context(), m.time)
	}
	if err != nil {
		h.fail(w, r, h.pastFailure(w, err))
		return
	}
	answer.Oldest = h.Past.Oldest()
	if query.Has("dir") {
		answer.Shared = h.gate.Guard.Now().ClassOfPath(path.Clean("/"+query.Get("dir")), true) == access.Shared
		answer.EverShared = h.Past.EverShared()
	}
	wire.WriteJSON(w, http.StatusOK, answer)
}

// ServePastKeys answers a GET of the keys API from an earlier state.
func (h *Handler) ServePastKeys(w http.ResponseWriter, r *http.Request) {
	r = r.Clone(r.Context()) // roles are matched against the path
	r.URL.Path = wire.KeysRoute + strings.TrimPrefix(r.URL.Path, pastKeysRoute)
	q := h.newRequest(w, r, pastKeysRoute)
	if err := q.readPast(); err != nil {
		h.fail(w, r, h.pastFailure(w, err))
	}
}

func (q *request) readPast() error {
	key, _ := wire.KeyFromPath(q.r.URL.Path)
	if err := q.parse(key); err != nil {
		return err
	}
	if q.kind == kindWatch {
		return store.NewError(store.CodeInvalidField, "the past cannot be watched", 0)
	}
	m, err := momentOf(q.r.URL.Query(), q.Now())
	if err != nil {
		return err
	}
	if _, err := q.admit(); err != nil {
		return err
	}
	present, err := q.resolve(&m)
	if err != nil {
		return err
	}
	if present == nil {
		return q.readReplayed(m)
	}
	w := q.w
	if n, missing := present.Lookup(q.cmd.Path); missing == nil {
		long, end, err := q.beginLong(present, n)
		if err != nil {
			return err
		}
		defer end()
		w = long
	}
	return q.writePast(w, q.Past.Present(present))
}

// resolve turns a time into an index. It returns a View if the moment is the present. A member that
// is behind catches up first.
func (q *request) resolve(m *moment) (*store.View, error) {
	if !m.time.IsZero() {
		then, err := q.when(m.time)
		if err != nil {
			return nil, err
		}
		m.index = &then.Index
	}
	behind := m.index != nil && *m.index > q.server.View().Index
	if q.cmd.Quorum || m.revision != nil || behind {
		if err := q.server.ReadBarrier(q.r.Context()); err != nil {
			return nil, err
		}
	}
	switch v := q.server.View(); {
	case m.revision != nil:
	case m.index == nil || *m.index == v.Index:
		return v, nil
	case *m.index > v.Index:
		cause := fmt.Sprintf("index %d is in the future: the cluster is at %d", *m.index, v.Index)
		return nil, store.NewError(store.CodeInvalidField, cause, v.Index)
	}
	return nil, nil
}

func (q *request) when(at time.Time) (past.Moment, error) {
	leave, err := q.gate.Enter(q.r, access.Moment, q.user())
	if err != nil {
		return past.Moment{}, err
	}
	defer leave()
	return q.Past.When(q.r.Context(), at)
}

// readReplayed answers from a replay. Once the answer begins, the request has no place any more, and
// is charged only for the node that it shows.
func (q *request) readReplayed(m moment) error {
	leave, err := q.gate.Enter(q.r, access.Replay, q.user())
	if err != nil {
		return err
	}
	defer leave()
	account := q.gate.Budget.Account(q.r.Context())
	hold := &budget.Hold{Account: account}
	defer hold.Close()
	var state *past.State
	scope := past.Scope{Key: wire.ClientKey(q.cmd.Path), Recursive: q.cmd.Recursive, Next: m.next}
	if m.revision != nil {
		state, err = q.Past.AtRevision(q.r.Context(), hold, scope, *m.revision)
	} else {
		state, err = q.Past.AtIndex(q.r.Context(), hold, scope, *m.index)
	}
	if err != nil {
		return err
	}
	var shown int64
	if n, missing := state.View.Lookup(q.cmd.Path); missing == nil {
		shown = memoryOf(n)
	}
	begin := sync.OnceFunc(func() {
		hold.Keep(shown)
		leave()
	})
	account.Await(shown)
	defer account.Await(-shown)
	return q.writePast(gate.LeaveOnWrite(chargedWriter{q.w, account}, begin), state)
}

// authorizePast decides once more, by today's rights: they may have changed during the replay. What
// was shared then is guarded as what is shared now. A tag needs the right to a recursive read.
func (q *request) authorizePast(then *store.View, tagged bool) error {
	asked := q.claim(gate.CredentialsOf(q.r))
	if tagged {
		asked.want.Recursive, asked.subtree = true, true
	}
	_, err := q.gate.Authorize(access.WithV2, func(v *store.View, now access.State) error {
		if err := asked.check(q.r.Context(), q.gate.Guard, v, now); err != nil {
			return err
		}
		key := wire.ClientKey(q.cmd.Path)
		wasShared := access.Shares(then.RecordedShares()).ClassOfPath(key, asked.subtree) == access.Shared
		if wasShared || then.Index < now.ClosedInV2(key, asked.subtree) {
			return q.gate.Guard.Allow(q.r.Context(), v, now.Need(access.V2, access.Shared), asked.who, asked.want)
		}
		return nil
	})
	return err
}

// pastFacts is the field "past" of an answer: what an undo has to know besides the nodes.
type pastFacts struct {
	Index        uint64    `json:"index"`
	Time         time.Time `json:"time,omitzero"`
	ExpiresAbove bool      `json:"expiresAbove,omitempty"`
	Shares       []string  `json:"shares,omitempty"`
	Timed        []string  `json:"timed,omitempty"` // shared keys that expire, although their nodes do not say so
	Next         [][]byte  `json:"next64,omitempty"`
}

func (q *request) factsOf(s *past.State) (pastFacts, error) {
	key := wire.ClientKey(q.cmd.Path)
	facts := pastFacts{Index: s.View.Index, Time: s.Time.UTC(), ExpiresAbove: s.ExpiresAbove(key)}
	for _, written := range shownTo(q.added, key, s.Next) {
		facts.Next = append(facts.Next, []byte(written))
	}
	n, missing := s.View.Lookup(q.cmd.Path)
	isKey := missing == nil && !n.Dir()
	if !q.cmd.Recursive && !isKey {
		return facts, nil
	}
	leased, err := q.Past.Leased(q.r.Context(), s, key)
	facts.Timed = shownTo(q.added, key, append(leased, s.Expiring(key)...))
	if !q.cmd.Recursive { // the client need not have the right to the names below
		facts.Timed = slices.DeleteFunc(facts.Timed, func(k string) bool { return k != key })
		return facts, err
	}
	facts.Shares = shownTo(q.added, key, past.SharesAt(s.View, key))
	return facts, err
}

// writePast answers as read does, and adds the facts. They count for a missing key, too.
func (q *request) writePast(w http.ResponseWriter, s *past.State) error {
	n, missing := s.View.Lookup(q.cmd.Path)
	tagged := q.added.tag && missing == nil && n.Dir()
	if err := q.authorizePast(s.View, tagged); err != nil {
		return err
	}
	facts, err := q.factsOf(s)
	if err != nil {
		return err
	}
	q.setHeaders(w, s.View.Index, q.server.View())
	if missing != nil {
		wire.WriteJSON(w, missing.Status(), map[string]any{
			"errorCode": missing.Code, "message": missing.Message, "cause": wire.ClientKey(missing.Cause),
			"index": missing.Index, "past": facts,
		})
		return nil
	}
	enc := newEncoder(w)
	defer enc.free()
	enc.exact, enc.now = q.added.exact, s.Time.Add(-q.Clock.Ahead()) // the past is dated by the host's clock
	if s.Time.IsZero() {
		enc.now = q.agreedNow()
	}
	if tagged {
		enc.tag = n.Tag()
	}
	text, _ := json.Marshal(facts) // numbers, strings and a time of this era
	enc.raw(`{"action":"get","past":` + string(text) + `,"node":{`)
	enc.topNode(n, wire.ClientKey(q.cmd.Path), q.cmd.Recursive, q.added)
	enc.raw("}\n")
	enc.end()
	return nil
}

// shownTo leaves out the hidden names below a key, unless they were asked for.
func shownTo(a *additions, key string, keys []string) (shown []string) {
	for _, k := range keys {
		if a.hidden || !strings.Contains(strings.TrimPrefix(k, key), "/_") {
			shown = append(shown, k)
		}
	}
	return shown
}

// pastFailure gives an error of package past the form that fail knows.
func (h *Handler) pastFailure(w http.ResponseWriter, err error) error {
	var beyond *past.BeyondReach
	var refusal *budget.Refusal
	switch {
	case errors.As(err, &beyond):
		cause, v := beyond.Error(), h.server.View()
		if self, _ := v.Member(h.server.MemberID()); len(v.Members()) > 1 {
			cause += ", on the member " + self.Name + "; each member keeps its own"
		}
		return store.NewError(store.CodeIndexCleared, cause, beyond.Oldest.Index)
	case errors.As(err, &refusal):
		return wire.OverBudget(w, refusal, refusal.Error())
	}
	return err
}

// chargedWriter is an answer whose memory is charged. It tells the budget whether its client reads.
type chargedWriter struct {
	http.ResponseWriter
	account *budget.Account
}

// Write implements http.ResponseWriter.
func (w chargedWriter) Write(p []byte) (int, error) {
	defer w.account.Moved(len(p))
	return w.ResponseWriter.Write(p)
}

// Unwrap lets http.ResponseController through.
func (w chargedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
