package session

import (
	"cmp"
	"os"
	"strings"
)

// credentials are those of --username, or of the environment. Without a password there one is asked for.
func (s *Session) credentials() (name, password string, err error) {
	given := cmp.Or(s.username, s.Variable("USERNAME"), s.userOfV3())
	if given == "" {
		return "", "", nil
	}
	name, password, complete := strings.Cut(given, ":")
	file := s.passwordFile
	passwordInFlag := s.username != "" && password != ""
	passwordOfV3 := s.userOfV3() != "" && (complete || s.passwordOfV3(name) != "")
	outranksFile := (passwordInFlag && !s.Etcdctl) || passwordOfV3
	if file == "" && !outranksFile {
		file = s.Variable("PASSWORD_FILE")
	}
	switch {
	case file != "":
		text, err := os.ReadFile(file)
		return name, strings.TrimRight(string(text), "\r\n"), err
	case complete:
		return name, password, nil
	case s.passwordOfV3(name) != "":
		return name, s.passwordOfV3(name), nil
	case s.userOfV3() != "":
		return name, "", nil // the cluster may need no password, and a prompt would take a script's input
	}
	password, err = s.AskPassword("Password: ")
	return name, password, err
}

// userOfV3 returns ETCDCTL_USER if the command logs in with it. As in etcd's clients, that variable
// counts only for v3, because each API has its own users, and one profile may serve both.
func (s *Session) userOfV3() string {
	if !s.V3 || cmp.Or(s.username, s.Variable("USERNAME")) != "" {
		return ""
	}
	return s.Variable("USER")
}

// passwordOfV3 returns ETCDCTL_PASSWORD, unless it belongs to another user.
func (s *Session) passwordOfV3(name string) string {
	if !s.V3 || cmp.Or(s.Variable("USER"), name) != name {
		return ""
	}
	return s.Variable("PASSWORD")
}
