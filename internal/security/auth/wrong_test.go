package auth

import (
	"testing"

	"go.uber.org/zap"
)

func TestOneClientsWrongPasswordsDoNotHideAnothers(t *testing.T) {
	s, _, logs := service(t)
	for _, user := range []string{"cron", "cron", "cron", "cron", "patroni"} {
		_ = s.Verify(t.Context(), Credentials{User: user, From: "10.0.0.1"}, func() bool { return false })
	}
	if logs.Len() != 2 || logs.FilterField(zap.String("user", "patroni")).Len() != 1 {
		t.Error(logs.All())
	}
}
