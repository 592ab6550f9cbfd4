package client

import (
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
)

func TestSecondDefaultPortIsNoAbsentMember(t *testing.T) {
	young := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadRequest)
		_, _ = io.WriteString(w, `{"errorCode":401,"message":"cleared","cause":"the past begins at 5","index":5}`)
	}))
	defer young.Close()
	endpoints := []string{young.URL, "unix://" + t.TempDir() + "/none"}
	blamesAMember := func() bool {
		c, err := New(Config{Endpoints: endpoints})
		if err == nil {
			err = c.askPast(t.Context(), "/v2/past", At{}, nil, nil)
		}
		if err == nil || !strings.Contains(err.Error(), "the past begins at 5") {
			t.Fatal(err)
		}
		return strings.Contains(err.Error(), "has not answered")
	}
	if !blamesAMember() {
		t.Error("a named endpoint that is down is not mentioned")
	}
	defer func(defaults []string) { DefaultEndpoints = defaults }(DefaultEndpoints)
	DefaultEndpoints = slices.Clone(endpoints)
	if blamesAMember() {
		t.Error("a default port is taken for a member")
	}
}
