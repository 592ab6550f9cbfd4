package ports

import (
	"fmt"
	"net/http"
	"strings"

	"pando/httpapi"
	v3 "pando/internal/api/v3"
	"pando/internal/network/httpconn"
)

// waitingCause is what the clients of a Waiting member are told.
const waitingCause = "this member has no usable data, and waits for its disk or the others: see its log"

// ServeWaiting tells clients and monitoring that the member lives, and serves nothing.
func (p *Ports) ServeWaiting() {
	h := http.HandlerFunc(answerWaiting)
	server := httpapi.NewHTTPServer(h, p.log, peerLimits())
	server.Protocols = new(http.Protocols)
	server.Protocols.SetHTTP1(true) // a gRPC client turns to another member only if it cannot connect
	p.serve(&p.clients, "probe", server, "http/1.1")
	p.serveMetrics(h)
}

func answerWaiting(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Connection", "close")
	body := `{"errorCode":300,"message":"Raft Internal Error","cause":"` + waitingCause + `","index":0}`
	switch root, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, "/"), "/"); {
	case root == "livez":
		fmt.Fprintln(w, "ok")
		return
	case root == "health":
		body = `{"health": "false"}`
	case v3.InJSON(r.URL.Path):
		body = `{"error":"` + waitingCause + `","code":14,"message":"` + waitingCause + `"}`
	case root != "v2":
		http.Error(w, waitingCause, http.StatusServiceUnavailable)
		return
	}
	if r.URL.Path != "/health" {
		httpconn.ForceFailover(w.Header(), r)
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusServiceUnavailable)
	fmt.Fprintln(w, body)
}
