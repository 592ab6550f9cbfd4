package clientcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"slices"
	"strings"
	"syscall"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/keycmd"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/cli/treecmd"
	"pando/internal/cli/v3conn"
	"pando/internal/network/endpoint"
)

// report prints why a command has failed, and returns the exit status.
func report(ctx context.Context, s *session.Session, cmd *command, endless bool, err error) int {
	if err == nil {
		return exit.StatusOK
	}
	if refused, ok := errors.AsType[*client.Error](err); ok && s.ErrIsTerminal() { // it may quote a value
		refused.Cause = strings.ReplaceAll(refused.Cause, "\n", `\n`)
	}
	if ctx.Err() != nil {
		if s.OutcomeUnknown() && !s.Etcdctl && !endless {
			s.Format.Fail(s.Err, exit.Prefix, console.Failure{Error: "interrupted", UnknownOutcome: true})
		}
		return statusAfterSignal(context.Cause(ctx), endless)
	}
	if cmd.local {
		return reportLocal(s.Console, cmd, err)
	}
	f := failureOf(s.Console, cmd, err)
	switch {
	case f.Text == "":
	case s.Etcdctl:
		fmt.Fprintln(s.Err, f.Text)
	default:
		explainFailure(ctx, s, cmd, f)
	}
	return f.Status
}

// reportLocal is report for localCommands. The client's advice is about endpoints and logins, which
// most of these commands do not take.
func reportLocal(con *console.Console, cmd *command, err error) int {
	failed := console.Failure{Error: config.Redacted(err.Error()), UnknownOutcome: errors.Is(err, endpoint.ErrInDoubt)}
	status := exit.StatusUsage
	if own, ok := errors.AsType[*exit.Error](err); ok {
		status = own.Status
	}
	if status == exit.StatusBadLine {
		failed.Advice = []string{"See 'pando " + cmd.name + " --help'."}
	}
	if failed.Error != "" {
		con.Format.Fail(con.Err, "pando "+cmd.name+": ", failed)
	}
	return status
}

// failureOf gives an error the text and the exit status that it has in etcd's client.
func failureOf(con *console.Console, cmd *command, err error) *exit.Error {
	own, isOwn := errors.AsType[*exit.Error](err)
	switch {
	case isOwn:
		return own
	case cmd.plain:
		return &exit.Error{Status: exit.StatusUsage, Text: exit.Detail(err), Cause: err}
	case v3conn.Unavailable(err) && !con.Etcdctl:
		return exit.With(exit.StatusUnreachable, err)
	}
	return exit.With(exit.StatusRefused, err)
}

// explainFailure prints a failure under the name pando, with what to do about it.
func explainFailure(ctx context.Context, s *session.Session, cmd *command, f *exit.Error) {
	prefix, err := "", f.RootCause()
	text, hasPrefix := strings.CutPrefix(f.Text, exit.Prefix)
	if hasPrefix {
		prefix = exit.Prefix
	}
	failed := console.Failure{Error: text, UnknownOutcome: s.OutcomeUnknown() && !client.IsRefusal(err)}
	if v3conn.Unavailable(err) {
		failed.Error = s.Describe(err)
	}
	if refused, ok := errors.AsType[*client.Error](err); ok {
		failed.Code = refused.Code
	}
	advice := []string{s.HintAtTLS(ctx, err)}
	if session.MayLackQuorum(err) || failed.UnknownOutcome {
		advice = append(advice, s.ExplainQuorum(ctx))
	}
	if strings.Join(advice, "") == "" {
		advice = append(advice, advise(s, cmd, err))
	}
	advice = append(advice, s.HintAtServerVariable(err), s.HintAtLoginOfV3(err), s.HintAtPasswordFile(err))
	failed.Advice = slices.DeleteFunc(advice, func(line string) bool { return line == "" })
	s.Format.Fail(s.Err, prefix, failed)
}

// advise says what to do about an error, or returns "".
func advise(s *session.Session, cmd *command, err error) string {
	if session.VacantAddresses(err) != nil {
		if cmd != nil && cmd.name == "migrate check" {
			return "Give --endpoints URL. If etcd no longer starts, give its --data-dir instead."
		}
		return "Start one, or give --endpoints URL."
	}
	if file, ok := errors.AsType[*fs.PathError](err); ok {
		return s.AdviseOnFile(file.Path)
	}
	if own, ok := errors.AsType[*exit.Error](err); ok && strings.HasSuffix(own.Text, " required") {
		return "usage: " + synopsis(s.Console, cmd)
	}
	refused, answered := errors.AsType[*client.Error](err)
	switch {
	case strings.Contains(err.Error(), "404 page not found"):
		return "Check that --endpoints names a client port (usually 2379), not a peer port (2380)."
	case strings.Contains(exit.Detail(err), "too many connections"):
		return "The server's log names the address that holds the most connections. " +
			"Unless that client leaks them, raise the server's --max-connections or its limit of open files."
	case strings.Contains(exit.Detail(err), "too many requests"):
		return "The member is busy with other requests of this kind. Try again later."
	case session.WantsCertificate(err):
		return "The server wants a client certificate: give --cert-file and --key-file."
	case errors.Is(err, treecmd.ErrNoMoment):
		return "`pando history -r DIR` lists the changes, with their indexes and times."
	case v3conn.Unavailable(err):
		return "Check --endpoints, and the members' logs. A slow member needs a longer --timeout."
	case errors.Is(err, keycmd.ErrDirectory):
		return "Add -r for the values in it, or use `pando ls`."
	case errors.Is(err, session.ErrTotalTimeout) && !errors.Is(err, keycmd.ErrStillMissing):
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
	case refused.Code == client.CodeNodeExists && s.Given["in-order"]:
		return "This queue has a key that is named after the next index, as after a copy from another cluster. " +
			"Empty the queue before you add to it."
	case refused.Code == client.CodeNodeExists && cmd.name == "mk":
		return "To overwrite a value, use `pando set`."
	case refused.Code == client.CodeTestFailed && cmd.name == "share": // its cause has the remedy
		return ""
	case refused.Code == client.CodeKeyNotFound && cmd.name == "update":
		return "To create the key, use `pando set`."
	}
	return adviceByCode[refused.Code]
}

var adviceByCode = map[int]string{
	client.CodeTestFailed: "The key is not as expected: `pando get -o extended KEY` shows its value and index.",
	client.CodeNotFile:    "It is a directory: name a key inside it.",
	client.CodeNotDir:     "It is a key, so nothing can be below it: choose another name.",
}

// statusAfterSignal is the exit status after a signal.
func statusAfterSignal(cause error, endless bool) int {
	var by *exit.Interrupt
	if !errors.As(cause, &by) {
		return exit.StatusRefused
	}
	if endless && by.Signal == syscall.SIGINT {
		return exit.StatusOK
	}
	return exit.StatusSignal + int(by.Signal)
}
