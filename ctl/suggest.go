package ctl

import (
	"cmp"
	"net/url"
	"strings"
)

// connectionFlags returns the flags by which another command reaches the same cluster as the same
// user. Without them it would go to this machine. They have no password: that is asked for again.
func (s *session) connectionFlags() (words []string) {
	user, _, _ := strings.Cut(s.username, ":")
	var urls []string
	if chosen := s.chooseCluster(); chosen.isFlag && !chosen.isDomain {
		urls = splitURLs(chosen.value)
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
	if s.given["timeout"] {
		words = append(words, "--timeout", s.timeout.String())
	}
	if s.insecureDiscovery {
		words = append(words, "--insecure-discovery")
	}
	if s.noSync {
		words = append(words, "--no-sync")
	}
	return words
}

// cutLogin takes NAME:PASSWORD@ out of a URL, whose scheme may be missing, and returns the name.
func cutLogin(text string) (rest, name string) {
	at := strings.LastIndexByte(text, '@')
	if at < 0 {
		return text, ""
	}
	scheme, login := "", text[:at]
	if before, after, found := strings.Cut(login, "://"); found {
		scheme, login = before+"://", after
	}
	name, _, _ = strings.Cut(login, ":")
	if plain, err := url.PathUnescape(name); err == nil {
		name = plain
	}
	return scheme + text[at+1:], name
}

// commandLine quotes words for a shell, so that the line can be shown on a terminal and pasted.
func commandLine(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if shown := cell(word, ""); shown != word {
			word = "$'" + strings.ReplaceAll(shown, "'", `\'`) + "'"
		} else if strings.ContainsAny(word, " !\"#$&'()*;<>?[]`{|}~") {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		quoted[i] = word
	}
	return strings.Join(quoted, " ")
}
