//go:build long

package gray

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"

	"pando/test/harness/cluster"
)

// attempt is one request. Any goroutine may call it.
type attempt func() error

// request succeeds if the answer contains a text.
func request(m *cluster.Member, method, target, body, want string) attempt {
	return func() error {
		answer, err := m.Request(cluster.Patience, method, target, body)
		if err == nil && !strings.Contains(answer.String(), want) {
			return fmt.Errorf("%s of %s: got %.200v, want %s", target, m.Name, answer, want)
		}
		return err
	}
}

func get(m *cluster.Member, target string, status int) attempt {
	return func() error {
		answer, err := m.Request(cluster.Patience, http.MethodGet, target, "")
		if err == nil && answer.Status != status {
			return fmt.Errorf("%s of %s: got %v, want %d", target, m.Name, answer, status)
		}
		return err
	}
}

// put writes a v2 value of so many bytes.
func put(m *cluster.Member, bytes int) attempt {
	return func() error {
		_, err := m.Put(fmt.Sprint("/size", bytes), strings.Repeat("x", bytes))
		return err
	}
}

func putV3(m *cluster.Member, bytes int) attempt {
	value := base64.StdEncoding.EncodeToString(make([]byte, bytes))
	return request(m, http.MethodPost, "/v3/kv/put", `{"key":"aw==","value":"`+value+`"}`, "revision")
}

// lacks succeeds if a list of the v3 API does not contain a text.
func lacks(m *cluster.Member, target, text string) attempt {
	return func() error {
		answer, err := m.Request(cluster.Patience, http.MethodPost, target, "{}")
		if err == nil && (answer.Status != http.StatusOK || strings.Contains(answer.String(), text)) {
			return fmt.Errorf("%s of %s: got %v", target, m.Name, answer)
		}
		return err
	}
}

// theLease is the only lease of a scenario, as a field of JSON.
const theLease = `"ID":"1"`

// grant grants that lease. An earlier attempt without an answer may have done so.
func grant(m *cluster.Member, seconds int) attempt {
	return func() error {
		body := fmt.Sprintf(`{%s,"TTL":%d}`, theLease, seconds)
		_, _ = m.Request(cluster.Patience, http.MethodPost, "/v3/lease/grant", body)
		return request(m, http.MethodPost, "/v3/lease/leases", "{}", theLease)()
	}
}

// term is the member's raft term.
func (r *rig) term(m *cluster.Member) (term string) {
	r.must(func() error {
		answer, err := m.Request(cluster.Patience, http.MethodGet, "/v2/keys/size1", "")
		if err == nil {
			term = answer.Header.Get("X-Raft-Term")
		}
		return err
	})
	return term
}
