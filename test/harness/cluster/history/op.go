package history

import (
	"fmt"
	"strings"
	"time"
)

// API is one of etcd's two APIs. Each has its own keys, indexes and passwords.
type API int

// The APIs can index an array.
const (
	V2 API = iota
	V3
)

func (a API) String() string { return [...]string{"v2", "v3"}[a] }

// Kind is what an operation asks for.
type Kind int

const (
	Get    Kind = iota // reads a key linearizably
	List               // reads a directory linearizably
	Peek               // reads what one process has, without a quorum
	Recall             // reads an earlier state, from the past of a member or from a backup
	Put                // sets a key, whatever it holds
	CAS                // sets a key that holds Op.Prev
	Delete             // deletes a key
	Post               // creates a job in the directory Op.Key
)

func (k Kind) String() string {
	return [...]string{"GET", "LIST", "plain read", "earlier state", "PUT", "CAS", "DELETE", "POST"}[k]
}

// Outcome is what the client knows about an operation.
type Outcome int

const (
	Done    Outcome = iota // it was carried out
	Refused                // it was decided, and changed nothing: no such key, or another value
	Unknown                // it may have been carried out, or may be later
	Never                  // it never reached a server, or the server said that it will not be applied
)

func (o Outcome) String() string { return [...]string{"done", "refused", "unknown", "never"}[o] }

// Version is a key's value, with the index at which it was written.
type Version struct {
	Value string
	Index uint64
}

// Op is one operation of one client. All times count from the beginning of the history.
type Op struct {
	API   API
	Kind  Kind
	Key   string        // or directory
	Value string        // to write
	Prev  string        // what a CAS compares with
	TTL   time.Duration // of a Put; in the v3 API, that of a new lease

	Route string // the way to ask, if there are several

	// Txn is all operations of the v2 transaction that this one is part of, or nil. Their keys differ,
	// and none is a Delete. If one is Refused, the outcome of the others is Never.
	Txn []*Op

	// Only a Peek has these.
	Process   *Process // that was asked
	Anonymous bool     // it had neither a password nor a certificate

	Call, Return time.Duration // when it was sent and answered

	Outcome Outcome
	Note    string // the answer, for messages, unless it was Done

	// Index is the index that a write was given. In any other answer it is the index of the state
	// from which the answer was made. Cluster and Term are 0 if the answer does not have them.
	Index, Cluster, Term uint64
	NoIndex              bool // a Peek's route does not tell the index

	Had        bool      // whether the key was there: before a write, or for a Get
	Found      string    // the value that it had then
	Job        string    // the key that a Post created
	Expiration time.Time // in the answer to a v2 Put with a TTL

	// Shown are all keys at and below Key, for a read. It is nil if the route shows no keys. A Recall
	// needs only their values.
	Shown map[string]Version
}

// Writes reports whether the operation can change a key.
func (o *Op) Writes() bool { return o.Kind >= Put }

func (o *Op) answered() bool     { return o.Outcome == Done || o.Outcome == Refused }
func (o *Op) acknowledged() bool { return o.Writes() && o.Outcome == Done }

// within reports whether a key is the directory or lies below it.
func within(key, dir string) bool {
	rest, ok := strings.CutPrefix(key, dir)
	return ok && (rest == "" || rest[0] == '/')
}

func (o *Op) String() string {
	when := fmt.Sprintf("[%v, %v]", short(o.Call), short(o.Return))
	switch o.Kind {
	case Peek, Recall:
		return fmt.Sprintf("%v (%v, %s) %s at index %d", o.Kind, o.API, o.Route, when, o.Index)
	case List:
		return fmt.Sprintf("%v %v %s %s at index %d", o.API, o.Kind, o.Key, when, o.Index)
	}
	text := fmt.Sprintf("%v %v %s value=%q prev=%q %s: %v had=%v found=%q index=%d %s",
		o.API, o.Kind, o.Key, o.Value, o.Prev, when, o.Outcome, o.Had, o.Found, o.Index, o.Note)
	return strings.TrimSpace(text)
}

// short rounds a time for a message.
func short(d time.Duration) time.Duration { return d.Round(100 * time.Microsecond) }
