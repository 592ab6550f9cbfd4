package localcmd

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"

	"pando/internal/cli/session"
	"pando/internal/cluster/start/enroll"
	"pando/internal/security/ca"
)

// noteIgnoredEndpoints says if a variable of the client names none of the addresses that a command
// uses.
func noteIgnoredEndpoints(s *session.Session, addresses ...string) {
	const note = "note: this command goes to the server on this machine, and ignores "
	switch name := variableForOtherServer(addresses...); name {
	case "":
	case "ETCDCTL_DISCOVERY_SRV":
		fmt.Fprintf(s.Err, note+"%s. To reach other servers, give --endpoints\n", name)
	default:
		fmt.Fprintf(s.Err, note+"%s. To use it, add --endpoints \"$%[1]s\"\n", name)
	}
}

// variableForOtherServer returns a variable of the client that names none of the addresses, or "".
func variableForOtherServer(addresses ...string) string {
	bare := strings.NewReplacer("http://", "", "https://", "", "/", "",
		"localhost:", "127.0.0.1:", "0.0.0.0:", "127.0.0.1:").Replace
	for _, name := range []string{
		"PANDO_ENDPOINTS", "PANDO_ENDPOINT", "ETCDCTL_ENDPOINTS", "ETCDCTL_ENDPOINT", "ETCDCTL_PEERS",
		"ETCDCTL_DISCOVERY_SRV",
	} {
		named := strings.FieldsFunc(bare(os.Getenv(name)), func(c rune) bool { return strings.ContainsRune(",; ", c) })
		isNamed := func(address string) bool { return slices.Contains(named, bare(address)) }
		if len(named) > 0 && !slices.ContainsFunc(addresses, isNamed) {
			return name
		}
	}
	return ""
}

// dirOfRootEnv returns the data directory that `pando env` has set the environment for, or "".
func dirOfRootEnv() string {
	dir, found := strings.CutSuffix(os.Getenv("ETCDCTL_CERT_FILE"), enroll.DirOf("/").CertFile(ca.RootPair))
	if !found {
		return ""
	}
	return cmp.Or(dir, "/")
}

// hasClientFlags reports whether the line has one of the client's flags, other than --output.
func hasClientFlags(s *session.Session) bool {
	for name := range s.Given {
		if name != "output" && name != "o" {
			return true
		}
	}
	return false
}
