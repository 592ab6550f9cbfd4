package endpoint

import (
	"net/http"
	"testing"
)

func TestOf(t *testing.T) {
	member := http.Header{"X-Etcd-Cluster-Id": {"7e27652122e8b2ae"}}
	for want, responses := range map[Verdict][]Response{
		Done: {{Status: 200}, {Status: 201, Header: member}},
		Refused: {
			{Status: 412, Header: member, Served: true},
			{Status: 404, Body: `{"errorCode":100,"message":"Key not found"}`, Served: true},
			{Status: 404, Body: `{"message":"No such member: 1"}`, Header: member, Served: true},
			{Status: 404, Body: "404 page not found: the v2 API is off; --enable-v2 turns it on", Served: true},
			{Status: 404, Body: "404 page not found\n"},
			{Status: 404, Body: "<html>", Read: true},
			{Status: 302}, {Status: 303, Read: true},
			{Status: 401, Served: true}, {Status: 403, Served: true}, {Status: 413, Served: true}, {Status: 501},
		},
		Declined: {
			{Status: 503, Body: `{"errorCode":300,"message":"Raft Internal Error"}`},
			{Status: 503, Body: `{"message":"etcdserver: too many requests"}`},
			{Status: 503, Body: `{"message":"During election"}`, Header: member},
			{Status: 503, Body: `{"message":"proxy: zero endpoints currently available"}`},
			{Status: 503, Body: `{"message":"httpproxy: zero endpoints currently available"}`},
		},
		Unknown: {
			{Status: 500, Body: `{"errorCode":300,"cause":"etcdserver: request timed out"}`, Header: member},
			{Status: 502, Body: `{"message":"proxy: unable to get response from 1 endpoint(s)"}`},
			{Status: 503, Body: `{"message":"Service Unavailable"}`},
			{Status: 503, Body: `{"errorCode":503,"message":"no backend"}`},
			{Status: 503, Body: "<html>", Header: member},
			{Status: 404, Body: "404 page not found\n", Read: true, Served: true},
			{Status: 404, Body: "<html>"},
			{Status: 303}, {Status: 408}, {Status: 429}, {Status: 503}, {Status: 504},
		},
	} {
		for _, r := range responses {
			if got := VerdictOf(r); got != want {
				t.Errorf("%+v: the verdict is %d, want %d", r, got, want)
			}
		}
	}
}
