package ports

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"pando/config"
	v3 "pando/internal/api/v3"
	"pando/internal/network/endpoint"
	"pando/internal/network/netaddr"
)

// A page of another site has two ways to a port that its browser reaches. It can send requests whose
// answers it does not see, and it can have its own name lead here (DNS rebinding).

// refuseOtherSites closes the first way, except for some origins.
func refuseOtherSites(origins []string, h http.Handler) http.Handler {
	if slices.Contains(origins, "*") {
		return h
	}
	sites := http.NewCrossOriginProtection()
	for _, origin := range origins {
		_ = sites.AddTrustedOrigin(origin) // no browser sends what it refuses
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		inV3 := v3.InJSON(r.URL.Path)
		if r.Header["Origin"] == nil && !inV3 || !writesAcross(sites, r) {
			h.ServeHTTP(w, r)
			return
		}
		const why = `"pages of other sites may not use this server; --cors names those that may"`
		body := `{"errorCode":110,"message":` + why + `,"cause":"Origin","index":0}` + "\n"
		if inV3 {
			body = `{"error":` + why + `,"code":7,"message":` + why + `}`
		}
		refuseBrowser(w, http.StatusForbidden, "application/json", body)
	})
}

// writesAcross reports whether a request may write, and comes from another site.
func writesAcross(sites *http.CrossOriginProtection, r *http.Request) bool {
	_, site, _ := strings.Cut(r.Header.Get("Origin"), "://")
	if site != "" && (site == r.Header.Get("X-Pando-Site") || site == r.Header.Get("X-Forwarded-Host")) {
		return false // no page can add those headers across sites without asking first
	}
	if r.Header["Upgrade"] != nil { // a WebSocket begins with GET, which counts as harmless
		r = &http.Request{Method: http.MethodPost, URL: r.URL, Host: r.Host, Header: r.Header}
	}
	// Over plain HTTP only Host says which site this is, and a reverse proxy may have changed that. A
	// browser sends no other method across sites without asking first.
	return (r.Method == http.MethodPost || r.Header["Sec-Fetch-Site"] != nil) && sites.Check(r) != nil
}

// vouchForSites has a proxy admit the pages of its --cors in place of the members, which may lack that flag.
func vouchForSites(origins []string, h http.Handler) http.Handler {
	if len(origins) == 0 {
		return h
	}
	return refuseOtherSites(origins, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if origin := r.Header.Get("Origin"); origin != "" && (slices.Contains(origins, origin) || slices.Contains(origins, "*")) {
			r.Header.Set("Sec-Fetch-Site", "none")
		}
		h.ServeHTTP(w, r)
	}))
}

// refuseOtherNames closes the second way, where the names of a port are known: from --host-whitelist,
// or because the port is meant only for this machine. Over TLS the certificate does that.
func (p *Ports) refuseOtherNames(at []config.Listen, h http.Handler) http.Handler {
	byDefault := slices.ContainsFunc(at, func(l config.Listen) bool { return l.Optional })
	knowsNames := len(p.cfg.Hosts) > 0 || byDefault || p.servesOnlyLoopback()
	if !knowsNames || slices.Contains(p.cfg.Hosts, "*") {
		return h
	}
	own := slices.Concat(p.cfg.Hosts, Hosts(p.cfg), netaddr.Hosts(p.cfg.AdvertiseClient))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil || !directlyFromBrowser(r.Header) || isOwnName(own, r.Host) || isProbe(r.URL.Path) {
			h.ServeHTTP(w, r)
			return
		}
		why := fmt.Sprintf("This server answers a browser only by its own names, and %q is not one of them. --host-whitelist lists them.\n", r.Host)
		refuseBrowser(w, http.StatusMisdirectedRequest, "text/plain; charset=utf-8", why)
	})
}

// servesOnlyLoopback reports whether clients are meant to come only from this machine. A member goes by
// its advertised URLs, because in a container it listens on all addresses. A proxy advertises nothing.
func (p *Ports) servesOnlyLoopback() bool {
	urls := p.cfg.AdvertiseClient
	if p.kind == Proxy {
		urls = nil
		for _, l := range p.cfg.ListenClient {
			urls = append(urls, l.URL)
		}
	}
	for _, text := range urls {
		u, err := url.Parse(text)
		if err == nil && !endpoint.IsSocket(u) && !netaddr.IsLoopback(u.Hostname()) {
			return false
		}
	}
	return true
}

// isProbe reports whether a path only tells the server's health. Some monitors imitate a browser.
func isProbe(path string) bool { return path == "/health" || path == "/livez" || path == "/readyz" }

// directlyFromBrowser goes by what a page cannot hide. It may change User-Agent, but it can neither
// remove Accept-Language nor add Via or Sec-Fetch-*. A browser adds the latter only for https and for
// this machine, and Node's fetch adds Sec-Fetch-Mode.
func directlyFromBrowser(h http.Header) bool {
	switch agent := h.Get("User-Agent"); {
	case h["Via"] != nil:
		return false
	case h["Sec-Fetch-Site"] != nil:
		return h["X-Forwarded-For"] == nil && h["X-Forwarded-Proto"] == nil && h["Forwarded"] == nil
	case strings.HasPrefix(agent, "Deno/") && strings.ReplaceAll(h.Get("Accept-Encoding"), " ", "") == "gzip,br":
		return false // no browser offers just those, and no page can change that header
	case agent == "Mozilla/5.0" && h["Accept"] == nil: // Qt, which sends Accept-Language; no page can remove Accept
		return h["Origin"] != nil
	case strings.Contains(agent, "Gecko"): // every browser says so, but many libraries say Mozilla
		return true
	}
	return h["Origin"] != nil || h["Accept-Language"] != nil && h["Sec-Fetch-Mode"] == nil
}

// isOwnName is also true of an address, which nobody can have lead elsewhere.
func isOwnName(own []string, host string) bool {
	name := strings.ToLower(strings.TrimSuffix((&url.URL{Host: host}).Hostname(), "."))
	return net.ParseIP(name) != nil || strings.HasSuffix(name, ".localhost") ||
		slices.ContainsFunc(own, func(known string) bool { return strings.EqualFold(known, name) })
}

func refuseBrowser(w http.ResponseWriter, status int, contentType, body string) {
	_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout)) // net/http reads the rest of a body
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	_, _ = io.WriteString(w, body) // the client may have left
}
