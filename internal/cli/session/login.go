package session

import (
	"cmp"
	"errors"
	"strings"
)

// checkLogin refuses the flags of a login that Credentials would not use.
func (s *Session) checkLogin() error {
	if s.passwordFile == "" {
		return nil
	}
	if !s.hasLogin() {
		return errors.New("--password-file has no effect without --username")
	}
	if _, password, _ := strings.Cut(s.username, ":"); password != "" {
		return errors.New("--username and --password-file both give a password. Give only one")
	}
	return nil
}

func (s *Session) hasLogin() bool {
	return cmp.Or(s.username, s.Variable("USERNAME"), s.userOfV3()) != ""
}

// Credentials are those of --username, or of USERNAME in the environment. Without a password there one is asked for.
func (s *Session) Credentials() (name, password string, err error) {
	if s.userOfV3() != "" {
		return s.credentialsOfV3()
	}
	given := cmp.Or(s.username, s.Variable("USERNAME"))
	if given == "" {
		return "", "", nil
	}
	name, password, complete := strings.Cut(given, ":")
	file := s.passwordFile
	passwordInFlag := s.username != "" && password != ""
	if file == "" && (!passwordInFlag || s.Etcdctl) {
		file = s.Variable("PASSWORD_FILE")
	}
	if file != "" {
		password, err = s.readPassword(file)
	} else if !complete {
		password, err = s.AskPassword("Password: ")
	}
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

// credentialsOfV3 asks for no password, because the cluster may need none, and a prompt would take a
// script's input.
func (s *Session) credentialsOfV3() (name, password string, err error) {
	name, password, _ = strings.Cut(s.userOfV3(), ":")
	password = cmp.Or(password, s.Variable("PASSWORD"))
	file := s.passwordFile
	if file == "" && password == "" {
		file = s.Variable("PASSWORD_FILE")
	}
	if file != "" {
		password, err = s.readPassword(file)
	}
	return name, password, err
}
