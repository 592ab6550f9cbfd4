package cli

import (
	"os"
	"regexp"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/server"
)

// TestQuietLog: at the level panic a server says nothing, except why it cannot start.
func TestQuietLog(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t), Args: []string{"--log-level=panic"}})
	server.Launch(t, server.Options{Dir: s.Dir, Args: []string{"--log-level=panic"}}).Exits(t, 1, "fatal:", s.Dir)
	if err := s.Stop(); err != nil || s.Log() != "" {
		t.Errorf("%v, %q", err, s.Log())
	}
}

// TestUnitAllowsNetlink: package net lists the machine's addresses by netlink, and 0.0.0.0 is advertised as one of them.
func TestUnitAllowsNetlink(t *testing.T) {
	unit, err := os.ReadFile("../../../docs/pando.service")
	if err != nil || !regexp.MustCompile(`(?m)^RestrictAddressFamilies=.*\bAF_NETLINK\b`).Match(unit) {
		t.Errorf("the unit does not allow AF_NETLINK: %v", err)
	}
}
