package ctl

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
	"pando/internal/cli/v3conn"
)

// errorPrefix begins the line of a failed command for keys.
const errorPrefix = "Error:  "

// report prints why a command has failed, and returns the exit status.
func (s *session) report(ctx context.Context, cmd *command, endless bool, err error) int {
	if err == nil {
		return statusOK
	}
	if refused, ok := errors.AsType[*client.Error](err); ok && s.errIsTerminal() { // it may quote a value
		refused.Cause = strings.ReplaceAll(refused.Cause, "\n", `\n`)
	}
	if ctx.Err() != nil {
		if s.outcomeUnknown() && !s.etcdctl && !endless {
			s.output.Fail(s.err, errorPrefix, output.Failure{Error: "interrupted", UnknownOutcome: true})
		}
		return s.interrupted(context.Cause(ctx), endless)
	}
	f := s.failureOf(cmd, err)
	switch {
	case f.text == "":
	case s.etcdctl:
		fmt.Fprintln(s.err, f.text)
	default:
		s.explainFailure(ctx, cmd, f)
	}
	return f.status
}

// failureOf gives an error the text and the exit status that it has in etcd's client.
func (s *session) failureOf(cmd *command, err error) *failure {
	own, isOwn := errors.AsType[*failure](err)
	switch {
	case isOwn:
		return own
	case cmd.plain:
		return &failure{status: statusUsage, text: detail(err), cause: err}
	case v3conn.Unavailable(err) && !s.etcdctl:
		return failWith(statusUnreachable, err)
	}
	return failWith(statusRefused, err)
}

// errorText is the line of a failed command for keys.
func errorText(err error) string { return errorPrefix + detail(err) }

// detail has a line for each endpoint that did not answer.
func detail(err error) string {
	var none *client.UnavailableError
	if !errors.As(err, &none) {
		return err.Error()
	}
	text := "client: etcd cluster is unavailable or misconfigured"
	for i, why := range none.Failures {
		text += fmt.Sprintf("\nerror #%d: %v", i, why)
	}
	return text
}

// explainFailure prints a failure under the name pando, with what to do about it.
func (s *session) explainFailure(ctx context.Context, cmd *command, f *failure) {
	prefix, err := "", f.rootCause()
	text, hasPrefix := strings.CutPrefix(f.text, errorPrefix)
	if hasPrefix {
		prefix = errorPrefix
	}
	failed := output.Failure{Error: text, UnknownOutcome: s.outcomeUnknown() && !client.IsRefusal(err)}
	if v3conn.Unavailable(err) {
		failed.Error = s.describe(err)
	}
	if refused, ok := errors.AsType[*client.Error](err); ok {
		failed.Code = refused.Code
	}
	advice := []string{s.hintAtTLS(ctx, err)}
	if mayLackQuorum(err) || failed.UnknownOutcome {
		advice = append(advice, s.explainQuorum(ctx))
	}
	if strings.Join(advice, "") == "" {
		advice = append(advice, s.advise(cmd, err))
	}
	advice = append(advice, s.hintAtServerVariable(err))
	failed.Advice = slices.DeleteFunc(advice, func(line string) bool { return line == "" })
	s.output.Fail(s.err, prefix, failed)
}

// describe is detail, in plain words under the name pando.
func (s *session) describe(err error) string {
	none, ok := errors.AsType[*client.UnavailableError](err)
	if !ok || s.etcdctl {
		return detail(err)
	}
	if addresses := vacantAddresses(err); addresses != nil {
		return "no server at " + strings.Join(addresses, " or ")
	}
	text := "no endpoint could serve the request:"
	for _, why := range none.Failures {
		text += "\n  " + why.Error()
	}
	return text
}

// vacantAddresses returns the addresses that were tried, if nothing listens at any of them. It reads
// the errors' texts, because gRPC passes on nothing else.
func vacantAddresses(err error) (addresses []string) {
	none, ok := errors.AsType[*client.UnavailableError](err)
	if !ok {
		return nil
	}
	vacant := regexp.MustCompile(`dial \w+ (.+?): connect: (connection refused|no such file)`)
	for _, why := range none.Failures {
		found := vacant.FindStringSubmatch(why.Error())
		if found == nil {
			return nil
		}
		addresses = append(addresses, found[1])
	}
	return addresses
}

// advise says what to do about an error, or returns "".
func (s *session) advise(cmd *command, err error) string {
	if vacantAddresses(err) != nil {
		if cmd != nil && cmd.name == "migrate check" {
			return "Give --endpoints URL. If etcd no longer starts, give its --data-dir instead."
		}
		return "Start one, or give --endpoints URL."
	}
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return s.adviseOnFile(file.Path)
	}
	if own, ok := errors.AsType[*failure](err); ok && strings.HasSuffix(own.text, " required") {
		return "usage: " + s.synopsis(cmd)
	}
	refused, answered := errors.AsType[*client.Error](err)
	switch {
	case strings.Contains(err.Error(), "404 page not found"):
		return "Check that --endpoints names a client port (usually 2379), not a peer port (2380)."
	case strings.Contains(detail(err), "too many connections"):
		return "Unless a client leaks connections, raise the server's --max-connections or its limit of open files."
	case strings.Contains(detail(err), "too many requests"):
		return "The member is busy with other requests of this kind. Try again later."
	case wantsCertificate(err):
		return "The server wants a client certificate: give --cert-file and --key-file."
	case errors.Is(err, errNoMoment):
		return "`pando history -r DIR` lists the changes, with their indexes and times."
	case v3conn.Unavailable(err):
		return "Check --endpoints, and the members' logs. A slow member needs a longer --timeout."
	case errors.Is(err, errDirectory):
		return "Add -r for the values in it, or use `pando ls`."
	case errors.Is(err, errTotalTimeout) && !errors.Is(err, errStillMissing):
		return "Check `pando cluster-health`, or allow more time."
	case !answered:
		return ""
	case refused.Key != "":
		return "Access to " + keyspace.Printable(refused.Key) + " was refused. " +
			"Give --username with the right password, or a certificate, for a user whose roles allow this."
	case refused.Status == http.StatusUnauthorized, errors.Is(err, rpctypes.ErrPermissionDenied):
		return "Give --username with the right password, for a user whose roles allow this."
	case refused.Code == client.CodeNotFile && cmd.name == "rm":
		return "It is a directory: add -r to remove it with everything in it."
	case refused.Code == client.CodeNotEmpty && (cmd.name == "rm" || cmd.name == "rmdir"):
		return "To remove it with everything in it, use `pando rm -r`."
	case refused.Code == client.CodeNodeExists && cmd.name == "mk":
		return "To overwrite a value, use `pando set`."
	case refused.Code == client.CodeKeyNotFound && cmd.name == "update":
		return "To create the key, use `pando set`."
	}
	return adviceByCode[refused.Code]
}

func wantsCertificate(err error) bool { return strings.Contains(err.Error(), "certificate required") }

var adviceByCode = map[int]string{
	client.CodeTestFailed: "The key is not as expected: `pando get -o extended KEY` shows its value and index.",
	client.CodeNotFile:    "It is a directory: name a key inside it.",
	client.CodeNotDir:     "It is a key, so nothing can be below it: choose another name.",
}

// adviseOnFile names the setting that a file comes from. It may be a forgotten variable.
func (s *session) adviseOnFile(path string) string {
	for _, setting := range []struct{ flag, value, variable string }{
		{"--ca-file", s.caFile, "CA_FILE"}, {"--cert-file", s.certFile, "CERT_FILE"},
		{"--key-file", s.keyFile, "KEY_FILE"}, {"--password-file", s.passwordFile, "PASSWORD_FILE"},
	} {
		if path != "" && (path == setting.value || path == s.variable(setting.variable)) {
			return "Check " + setting.flag + ", or ETCDCTL_" + setting.variable + "."
		}
	}
	return ""
}
