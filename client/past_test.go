package client

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"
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

// Commands such as export and cp ask for the present moment, so that question must not need all members.
func TestPresentMomentNeedsOneMember(t *testing.T) {
	etcd := httptest.NewServer(http.NotFoundHandler())
	defer etcd.Close()
	hung := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer hung.Close()
	down := "unix://" + t.TempDir() + "/none"
	for _, endpoints := range [][]string{{etcd.URL, down}, {down, etcd.URL}, {hung.URL, etcd.URL}} {
		c, err := New(Config{Endpoints: endpoints, Timeout: time.Second})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), replayTime/4)
		_, err = c.Moment(ctx, At{}, "/app")
		cancel()
		if !errors.Is(err, ErrNoPast) {
			t.Errorf("%v: got %v, want ErrNoPast", endpoints, err)
		}
	}
}
