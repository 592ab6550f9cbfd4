// Package envproxy warns of members' URLs that HTTP_PROXY or HTTPS_PROXY sends to a forward proxy.
//
// Pando obeys these variables, as etcd 3 does, and some clusters depend on that. etcd 2.3 ignores
// them, so an environment that suited etcd 2.3 can cut Pando off from its peers.
package envproxy

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"

	"go.uber.org/zap"
)

// maxWarnings bounds the memory of a Warner, whose URLs may come from other servers.
const maxWarnings = 100

// Warning returns the warning about a member's URL, or "" if the URL is reached directly.
func Warning(member *url.URL) string {
	proxy, _ := http.ProxyFromEnvironment(&http.Request{URL: member})
	if proxy == nil {
		return ""
	}
	// The proxy's whole URL may have a password.
	return fmt.Sprintf("%s_PROXY sends Pando's requests for the member at %s://%s through the forward proxy %s. "+
		"If that is not intended, add %s to NO_PROXY",
		strings.ToUpper(member.Scheme), member.Scheme, member.Host, proxy.Host, member.Hostname())
}

// Warner logs each warning once. Any goroutine may use it.
type Warner struct {
	Log *zap.Logger

	mu     sync.Mutex
	logged map[string]bool
}

// Proxy is http.ProxyFromEnvironment, for a transport whose requests go to members.
func (w *Warner) Proxy(r *http.Request) (*url.URL, error) {
	proxy, err := http.ProxyFromEnvironment(r)
	if proxy != nil && w.isNew(r.URL.Scheme+"://"+r.URL.Host) {
		w.Log.Warn(Warning(r.URL))
	}
	return proxy, err
}

func (w *Warner) isNew(member string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.logged[member] || len(w.logged) == maxWarnings {
		return false
	}
	if w.logged == nil {
		w.logged = map[string]bool{}
	}
	w.logged[member] = true
	return true
}

// WarnNow makes a transport that uses a Warner warn of members' URLs before their first requests.
func WarnNow(t *http.Transport, members []string) {
	if t.Proxy == nil {
		return
	}
	for _, text := range members {
		if member, err := url.Parse(text); err == nil {
			_, _ = t.Proxy(&http.Request{URL: member}) // only the warning matters
		}
	}
}
