package history

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// user is somebody who talks to one member.
type user struct {
	t               *testing.T
	endpoint, login string // NAME:PASSWORD, or ""
}

func (u user) as(login string) user { return user{u.t, u.endpoint, login} }

// send sends a request such as "PUT /v2/keys/a value=1", and returns the status.
func (u user) send(request string) (int, error) {
	parts := append(strings.SplitN(request, " ", 3), "")
	status, _, err := server.Fetch(http.DefaultClient, parts[0], u.endpoint+parts[1], parts[2],
		"Authorization", server.BasicAuth(u.login), "Content-Type", server.FormType)
	return status, err
}

// do sends requests that have to end with a status of a hundred: 2 for success.
func (u user) do(hundred int, requests ...string) {
	u.t.Helper()
	for _, request := range requests {
		if status, err := u.send(request); err != nil || status/100 != hundred {
			u.t.Fatalf("%s: %d, %v", request, status, err)
		}
	}
}

func (u user) v3() *clientv3.Client {
	u.t.Helper()
	config := clientv3.Config{Endpoints: []string{u.endpoint}}
	config.Username, config.Password, _ = strings.Cut(u.login, ":")
	return content.ConnectWith(u.t, config)
}

func (u user) pando(args ...string) (stdout, stderr string) {
	u.t.Helper()
	args = append([]string{"--endpoints", u.endpoint, "--no-sync", "--username", u.login}, args...)
	command, warnings := exec.CommandContext(u.t.Context(), server.Build(u.t), args...), new(bytes.Buffer)
	command.Stderr = warnings
	out, err := command.Output()
	if err != nil {
		u.t.Fatalf("%v: %v: %s", args, err, warnings)
	}
	return string(out), warnings.String()
}

// history asks for the records of "[--v3] [-r] [KEY]".
func (u user) history(words string) (records []client.Record, gaps string) {
	u.t.Helper()
	var o client.HistoryOptions
	for word := range strings.FieldsSeq(words) {
		if o.V3, o.Recursive = o.V3 || word == "--v3", o.Recursive || word == "-r"; word[0] != '-' {
			o.Key = word
		}
	}
	config := client.Config{Endpoints: []string{u.endpoint}}
	config.Username, config.Password, _ = strings.Cut(u.login, ":")
	c, err := client.New(config)
	must.Succeed(u.t, err)
	all, err := c.History(u.t.Context(), o, func(r client.Record) error {
		records = append(records, r)
		return nil
	})
	must.Succeed(u.t, err)
	for _, gap := range all {
		gaps += gap.Message + "\n"
	}
	return records, gaps
}

// summary writes records as "api action key user", and marks those without an address.
func summary(records []client.Record) string {
	var all []string
	for _, r := range records {
		if r.Address != "127.0.0.1" {
			r.User += "(nobody)"
		}
		all = append(all, strings.Join(strings.Fields(fmt.Sprintln(r.API, r.Action, r.Key, r.User)), " "))
	}
	return strings.Join(all, "; ")
}

// want checks a history that has no gaps.
func (u user) want(words, records string) {
	u.t.Helper()
	u.wantGap(words, records, "")
}

// wantGap checks a history, and that its gaps mention a text. It asks again, because on a busy machine
// a member may answer too late.
func (u user) wantGap(words, records, gap string) {
	u.t.Helper()
	server.Eventually(u.t, "history "+words, func() error {
		got, gaps := u.history(words)
		if summary(got) != records || !strings.Contains(gaps, gap) || gap == "" && gaps != "" {
			return fmt.Errorf("\n got %s, gaps %q\nwant %s, gaps %q", summary(got), gaps, records, gap)
		}
		return nil
	})
}

func decodeLines(t *testing.T, text string) (records []client.Record) {
	t.Helper()
	for line := range strings.Lines(text) {
		var r client.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatalf("%q: %v", line, err)
		}
		records = append(records, r)
	}
	return records
}
