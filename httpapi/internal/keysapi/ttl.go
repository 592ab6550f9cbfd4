package keysapi

import (
	"math"
	"net/http"
	"time"

	"pando/httpapi/internal/gate"
	"pando/httpapi/internal/wire"
	"pando/store"
)

// agreedNow is the time by which TTLs are shown.
func (h *Handler) agreedNow() time.Time {
	now, _ := h.Clock.At(h.Now())
	return now
}

// SetDate keeps a wrong clock out of the Date header, with which clients compare expirations.
func (h *Handler) SetDate(w http.ResponseWriter) {
	if h.Clock.Differs() {
		w.Header().Set("Date", h.agreedNow().UTC().Format(http.TimeFormat))
	}
}

// ttlStart is the time from which the TTLs of a request were counted when it was parsed.
type ttlStart struct {
	at     time.Time
	agreed bool // if not, the member has to learn the agreed time before it proposes a TTL
}

// outdates reports whether a command has to be stamped again.
func (s ttlStart) outdates(c *store.Command) bool {
	return !s.agreed && c.Expiration != 0 && (c.Method == http.MethodPut || c.Method == http.MethodPost)
}

// restamp waits for the agreed time, and lets the TTLs of outdated commands begin at it.
func (h *Handler) restamp(w http.ResponseWriter, r *http.Request, s ttlStart, commands ...*store.Command) error {
	began := time.Now()
	now, err := h.Clock.Await(wire.DetachedContext(r))
	if err != nil {
		return err
	}
	for _, c := range commands {
		ttl := c.Expiration - s.at.UnixNano()
		c.Expiration = now.UnixNano() + min(ttl, math.MaxInt64-now.UnixNano())
	}
	return gate.DropIfAbandoned(w, r, began)
}
