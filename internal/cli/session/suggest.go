package session

import (
	"cmp"
	"net/url"
	"strings"
)

// ConnectionFlags returns the flags by which another command reaches the same cluster as the same
// user. Without them it would go to this machine. They have no password: that is asked for again.
func (s *Session) ConnectionFlags() (words []string) {
	user, _, _ := strings.Cut(s.username, ":")
	var urls []string
	if chosen := s.chooseCluster(); chosen.isFlag && !chosen.isDomain {
		urls = SplitURLs(chosen.value)
	}
	for i, text := range urls {
		var name string
		urls[i], name = cutLogin(text)
		user = cmp.Or(user, name)
	}
	for _, flag := range [][2]string{
		{"--endpoints", strings.Join(urls, ",")}, {"--discovery-srv", s.discoverySRV},
		{"--ca-file", s.caFile}, {"--cert-file", s.certFile}, {"--key-file", s.keyFile},
		{"--username", user}, {"--password-file", s.passwordFile},
	} {
		if flag[1] != "" {
			words = append(words, flag[:]...)
		}
	}
	if s.Given["timeout"] {
		words = append(words, "--timeout", s.Timeout.String())
	}
	if s.insecureDiscovery {
		words = append(words, "--insecure-discovery")
	}
	if s.NoSync {
		words = append(words, "--no-sync")
	}
	return words
}

// cutLogin takes NAME:PASSWORD@ out of a URL, whose scheme may be missing, and returns the name.
func cutLogin(text string) (rest, name string) {
	login, address, found := strings.CutLast(text, "@")
	if !found {
		return text, ""
	}
	scheme := ""
	if before, after, found := strings.Cut(login, "://"); found {
		scheme, login = before+"://", after
	}
	name, _, _ = strings.Cut(login, ":")
	if plain, err := url.PathUnescape(name); err == nil {
		name = plain
	}
	return scheme + address, name
}
