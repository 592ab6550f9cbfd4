package localcmd

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
	"strings"

	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/session"
	"pando/internal/network/etcdversion"
)

// Version is `pando version`. Scripts for etcd read `pando --version`, which begins as etcd's does.
func Version(_ context.Context, s *session.Session, _ []string) error {
	if s.HasClientFlags() && !s.JSON() { // as under an alias that stands in for etcdctl
		return s.ShowLine(nil, "pando version "+config.Version)
	}
	report := console.Object{
		"version": config.Version, "commit": config.Commit(),
		"go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
	}
	text := fmt.Sprintf("Pando %s\n%-8s%s\n%-8s%s, %s/%s\n\n%s", config.Version,
		"commit", cmp.Or(config.Commit(), "not known"), "built", runtime.Version(), runtime.GOOS, runtime.GOARCH,
		strings.TrimSpace(etcdversion.Compatible))
	return s.ShowLine(report, text)
}
