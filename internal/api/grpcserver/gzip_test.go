package grpcserver

import (
	"bytes"
	"compress/gzip"
	"strings"
	"testing"

	"pando/internal/security/budget"
)

func TestInflateRefuses(t *testing.T) {
	pack := func(size int) []byte {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, _ = w.Write(make([]byte, size))
		_ = w.Close()
		return packed.Bytes()
	}
	b := budget.New(budget.Options{Memory: 1 << 20, Process: 1 << 20})
	for want, c := range map[string]struct {
		packed   []byte
		maxBytes int
	}{
		"more than 1000 bytes":   {pack(1001), 1000},
		"unexpected EOF":         {pack(1000)[:15], 1000},
		budget.ErrMemory.Error(): {pack(4 << 20), 8 << 20},
	} {
		hold := budget.Hold{Account: b.Account(t.Context())}
		if _, err := inflate(c.packed, c.maxBytes, &hold); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
		hold.Close()
	}
}
