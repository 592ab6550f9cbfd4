//go:build !linux || portable

package httpserver

import (
	"errors"
	"syscall"
)

// newPoller fails without epoll. Every connection then goes to net/http before its first request,
// so the other functions of this file have nothing to do.
func newPoller() (*poller, error) { return nil, errors.ErrUnsupported }

func (*poller) run(func())   {}
func (*poller) listen(*conn) {}
func (*poller) ignore(*conn) {}
func (*poller) remove(*conn) {}

func tellUnread(uintptr) {}

func readAndTell(uintptr, []byte) (int, bool, syscall.Errno) { return 0, false, syscall.ENOTSUP }
