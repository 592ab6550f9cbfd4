package cli

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"

	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/network/etcdversion"
)

// runVersion is `pando version`. Scripts for etcd read `pando --version`, which begins as etcd's does.
func runVersion(p *program, args []string) int {
	if slices.ContainsFunc(args, isHelpFlag) {
		fmt.Fprintln(p.out, "Usage: pando version\n\nPrints the version, and the etcd that it matches.")
		return 0
	}
	if len(args) > 0 {
		return p.fail("version", badFlag, errors.New("it takes no arguments, and no flag but --output"))
	}
	report := console.Object{
		"version": config.Version, "commit": config.Commit(),
		"go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
	}
	text := fmt.Sprintf("Pando %s\n%-8s%s\n%-8s%s, %s/%s\n\n%s", config.Version,
		"commit", cmp.Or(config.Commit(), "not known"), "built", runtime.Version(), runtime.GOOS, runtime.GOARCH,
		strings.TrimSpace(etcdversion.Compatible))
	if err := p.format.Println(p.out, report, text); err != nil {
		return p.fail("version", 1, err)
	}
	return 0
}
