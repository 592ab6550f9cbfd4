package keycmd_test

import (
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/server"
)

func TestARefusedLockIsNoOutage(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--bcrypt-cost=4"}})
	clitest.Run(t, s, "user add root:pw", "auth enable", "-u root:pw role remove guest")
	for _, line := range []string{"lock report", "elect /leader me"} {
		clitest.Says(t, 4, clitest.At(s.Endpoint, line+" -- true"), "110")
	}
}
