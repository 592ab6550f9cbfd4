package survey

import (
	"context"
	"strings"
	"testing"

	"pando/client"
	"pando/internal/cluster/status/overview"
)

func TestNoMemberIsBlamedOnceTheTimeIsUp(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	cluster := &overview.Cluster{Members: []overview.Member{{Name: "a", Status: &overview.Status{}}}}
	gaps := Warnings(ctx, client.Config{}, cluster, "1h").Gaps
	if len(gaps) != 1 || !strings.Contains(gaps[0].Message, "no time") {
		t.Errorf("the gaps are %v", gaps)
	}
}
