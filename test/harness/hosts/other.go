//go:build !linux

package hosts

import (
	"errors"
	"os"
	"syscall"
)

// Tests with hosts are skipped on other systems. A host's scripts must never run without namespaces.
func newNamespaces(bool) *syscall.SysProcAttr { panic("hosts need Linux") }

func enterNetwork(*os.File) error { return errors.ErrUnsupported }
