package keysapi_test

import (
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"pando/httpapi"
	"pando/test/harness/apitest"
)

func TestSlowTransactionBooksItsPassword(t *testing.T) {
	g := apitest.NewAuthRig(t)
	core, logs := observer.New(zap.WarnLevel)
	g.Handler = apitest.NewHandler(g.Member,
		httpapi.Options{Now: time.Now, Slow: time.Nanosecond, Auth: g.Users, Logger: zap.New(core)})
	for login, want := range map[string]bool{"u:upw": true, "": false} {
		g.As(login, "POST", "/v2/txn", `{"ops":[{"method":"PUT","key":"/u","value":"v"}]}`)
		lines := logs.FilterMessage("slow request").All()
		logs.TakeAll()
		if len(lines) != 1 {
			t.Fatalf("the log has %v, want one slow request", lines)
		}
		if _, got := lines[0].ContextMap()["password"]; got != want {
			t.Errorf("with the login %q, the line has a field password: %t, want %t", login, got, want)
		}
	}
}
