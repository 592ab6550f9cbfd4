package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"pando/internal/network/admission"
)

// maxAsked bounds the body of a question between members, and of its answer, in bytes.
const maxAsked = 64 << 10

// bodyTimeout is how long the body of a question may take.
const bodyTimeout = 5 * time.Second

// ErrNoPeer says that a member is not known here, so that it cannot be asked.
var ErrNoPeer = errors.New("transport: the member is not a peer")

// Answer answers a question that a member asked with Ask: a status and a body.
type Answer func(ctx context.Context, body []byte) (status int, answer []byte)

// Questions returns the handler for a path of its own on the peer port, where members of this cluster ask with Ask. The
// context ends when the asker leaves or the transport stops.
func (t *Transport) Questions(answer Answer) http.Handler {
	return t.membersOnly(senderOf, errRemoved, func(w http.ResponseWriter, r *http.Request, _ uint64) *refusal {
		if r.Method != http.MethodPost {
			return &refusal{status: http.StatusMethodNotAllowed, body: "Method Not Allowed"}
		}
		if to := r.Header.Get("X-Raft-To"); to != "" && to != hex(t.cfg.MemberID) {
			return errReceiver // the member that was meant has had this address
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout))
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxAsked))
		if err != nil {
			return badRequest("the body cannot be read: %v", err)
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
		ctx, cancel := t.whileRunning(r.Context())
		defer cancel()
		status, text := answer(ctx, body)
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_, _ = w.Write(text)
		return nil
	})
}

// Ask sends a question to a peer, to its URLs one after the other, and returns its answer. A response from
// outside this cluster is an error. After an error the peer may have got the question or not.
// Ask does not end by itself because the transport stops: the asker may be among those that the answer concerns.
func (t *Transport) Ask(ctx context.Context, to uint64, path string, body []byte) (status int, answer []byte, err error) {
	return t.askWith(ctx, t.client, to, path, body)
}

// AskOften is Ask on connections that are kept. One may have died unnoticed, so it is for questions
// that the caller can safely repeat after an error.
func (t *Transport) AskOften(ctx context.Context, to uint64, path string, body []byte) (status int, answer []byte, err error) {
	status, answer, err = t.askWith(ctx, t.kept, to, path, body)
	if err != nil || t.ctx.Err() != nil {
		t.kept.CloseIdleConnections() // the others may be dead, too
	}
	return status, answer, err
}

// AskAround is AskOften for a question that goes to all peers. An error costs only its own
// connection, because some of many peers are always slow or away.
func (t *Transport) AskAround(ctx context.Context, to uint64, path string, body []byte) (status int, answer []byte, err error) {
	status, answer, err = t.askWith(ctx, t.kept, to, path, body)
	if t.ctx.Err() != nil {
		t.kept.CloseIdleConnections()
	}
	return status, answer, err
}

func (t *Transport) askWith(ctx context.Context, client *http.Transport, to uint64, path string, body []byte) (status int, answer []byte, err error) {
	urls := t.urlsOf(to)
	if len(urls) == 0 {
		return 0, nil, ErrNoPeer
	}
	status, answer, err = t.askAt(ctx, client, to, urls, path, body)
	if err != nil && ctx.Err() == nil {
		if former := t.formerURLsOf(to); former != nil {
			return t.askAt(ctx, client, to, former, path, body)
		}
	}
	return status, answer, err
}

func (t *Transport) askAt(ctx context.Context, client *http.Transport, to uint64, urls []string, path string, body []byte) (status int, answer []byte, err error) {
	for _, url := range urls {
		if status, answer, err = t.ask(ctx, client, to, url+path, body); err == nil || ctx.Err() != nil {
			break
		}
	}
	return status, answer, err
}

func (t *Transport) ask(ctx context.Context, client *http.Transport, to uint64, url string, body []byte) (int, []byte, error) {
	request, err := t.newRequest(ctx, http.MethodPost, url, bytes.NewReader(body), to)
	if err != nil {
		return 0, nil, err
	}
	resp, err := client.RoundTrip(request)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	foreign := admission.CheckResponder(t.cfg.ClusterID, resp)
	if foreign != nil && !t.lacksRoute(to, resp) {
		return 0, nil, foreign
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAsked+1))
	if len(text) > maxAsked {
		err = fmt.Errorf("it has more than %d bytes", maxAsked)
	}
	if err != nil {
		return 0, nil, fmt.Errorf("the answer of %s was cut short: %w", url, err)
	}
	if foreign != nil {
		text = []byte(http.StatusText(resp.StatusCode)) // a route may give a meaning to an empty 404, or to its text
	}
	return resp.StatusCode, text, nil
}

// lacksRoute reports whether a response is the 404 of an etcd or an older release that has no such route.
// That response names no cluster, but the member's streams show that the address is the member's.
func (t *Transport) lacksRoute(member uint64, resp *http.Response) bool {
	return resp.StatusCode == http.StatusNotFound && !t.ActiveSince(member).IsZero()
}

func (t *Transport) urlsOf(id uint64) []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	if p := t.peers[id]; p != nil {
		return slices.Clone(p.urls)
	}
	if t.cfg.Handler.Removed(id) {
		return nil
	}
	return slices.Clone(t.remotes[id])
}

// formerURLsOf returns where a peer still listens after its URLs have changed, or nil. A member takes up
// new URLs only when it restarts. Until then, its raft messages arrive on the old connections.
func (t *Transport) formerURLsOf(id uint64) []string {
	t.mu.RLock()
	defer t.mu.RUnlock()
	p := t.peers[id]
	if p == nil || t.silent(p) {
		return nil
	}
	return p.former
}
