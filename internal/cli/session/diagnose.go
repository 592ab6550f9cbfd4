package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"pando/client"
	"pando/internal/cli/exit"
	"pando/internal/cli/v3conn"
	"pando/internal/network/peer"
)

// Describe is exit.Detail, but uses plain words under the name pando.
func (s *Session) Describe(err error) string {
	none, ok := errors.AsType[*client.UnavailableError](err)
	if !ok || s.Etcdctl {
		return exit.Detail(err)
	}
	if addresses := VacantAddresses(err); addresses != nil {
		return "no server at " + strings.Join(addresses, " or ")
	}
	text := "no endpoint could serve the request:"
	for _, why := range none.Failures {
		text += "\n  " + why.Error()
	}
	return text
}

// VacantAddresses returns the addresses that were tried, if nothing listens at any of them. It reads
// the errors' texts, because gRPC passes on nothing else.
func VacantAddresses(err error) (addresses []string) {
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

// WantsCertificate reports whether the server has asked for a client certificate in vain.
func WantsCertificate(err error) bool { return strings.Contains(err.Error(), "certificate required") }

// HintAtTLS says how to get at a server that speaks TLS, after a command has failed without valid certificates.
func (s *Session) HintAtTLS(ctx context.Context, failed error) string {
	const invalid = " certificate has expired, or is not valid yet. " +
		"Check the clocks of this machine and of the server. If they are right, renew the certificate"
	switch text := failed.Error(); {
	case strings.Contains(text, "is not yet valid"):
		return "note: the server's" + invalid
	case strings.Contains(text, "expired certificate"):
		return "note: this client's" + invalid
	case strings.Contains(text, "failed to verify certificate") && V3SkipsVerification():
		return "note: this command always verifies the server, in spite of ETCDCTL_INSECURE_SKIP_TLS_VERIFY. " +
			"Give the server's CA, or its self-signed certificate, as --ca-file"
	}
	if certificates, err := s.TLS(); certificates != nil || err != nil {
		return ""
	}
	if s.V3 && v3conn.Unavailable(failed) { // only HTTP is told why
		ctx, cancel := context.WithTimeout(ctx, s.Timeout)
		defer cancel()
		_, failed = s.anonymousRoster(ctx)
	}
	text := fmt.Sprint(failed)
	if strings.Contains(text, "HTTP request to an HTTPS server") || strings.Contains(text, "signed by unknown authority") {
		return `note: the server speaks TLS. On a member that was started with --init or --join, ` +
			`run this as its user or as root, after eval "$(pando env --data-dir DIR)". ` +
			`Elsewhere give --endpoints https://HOST:PORT and --ca-file`
	}
	return ""
}

// HintAtServerVariable names a variable that the user may have meant for the client. The client
// must not read it: on a member's machine it would log in with the server's certificate.
func (s *Session) HintAtServerVariable(failed error) string {
	if !strings.Contains(failed.Error(), "certificate") {
		return ""
	}
	for _, setting := range []struct{ flag, variable string }{{s.caFile, "CA_FILE"}, {s.certFile, "CERT_FILE"}} {
		if os.Getenv("PANDO_"+setting.variable) != "" && setting.flag == "" && s.Variable(setting.variable) == "" {
			return "note: PANDO_" + setting.variable + " is a setting of the server. " +
				"The client reads ETCDCTL_CA_FILE, ETCDCTL_CERT_FILE and ETCDCTL_KEY_FILE"
		}
	}
	return ""
}

// HintAtLoginOfV3 names a variable that was not used for the v2 API, after a refusal by that API.
func (s *Session) HintAtLoginOfV3(failed error) string {
	refused, ok := errors.AsType[*client.Error](failed)
	if !ok || refused.Status != http.StatusUnauthorized {
		return ""
	}
	if s.hasLogin() || s.Variable("USER") == "" {
		return ""
	}
	return "note: ETCDCTL_USER counts only with --v3. This command logs in with ETCDCTL_USERNAME or --username"
}

// HintAtPasswordFile says where the password came from, after a refused login in either API.
func (s *Session) HintAtPasswordFile(failed error) string {
	switch {
	case !isRefusedLogin(failed):
		return ""
	case s.passwordOrigin != "":
		return "note: " + s.passwordOrigin
	case !s.hasLogin() && s.Variable("PASSWORD_FILE") != "":
		return "note: the password file " + s.Variable("PASSWORD_FILE") + " was not used, because no user is named"
	}
	return ""
}

// isRefusedLogin reports whether the lack of the right password may have caused an error.
func isRefusedLogin(err error) bool {
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status == http.StatusUnauthorized {
		return true
	}
	return errors.Is(err, rpctypes.ErrAuthFailed) || errors.Is(err, rpctypes.ErrUserEmpty) ||
		strings.Contains(exit.Detail(err), "contains invalid UTF-8") // gRPC cannot send such a password
}

// AdviseOnFile names the setting that a file comes from. It may be a forgotten variable.
func (s *Session) AdviseOnFile(path string) string {
	for _, setting := range []struct{ flag, value, variable string }{
		{"--ca-file", s.caFile, "CA_FILE"}, {"--cert-file", s.certFile, "CERT_FILE"},
		{"--key-file", s.keyFile, "KEY_FILE"}, {"--password-file", s.passwordFile, "PASSWORD_FILE"},
	} {
		if path != "" && (path == setting.value || path == s.Variable(setting.variable)) {
			return "Check " + setting.flag + ", or ETCDCTL_" + setting.variable + "."
		}
	}
	return ""
}

// MayLackQuorum reports whether a member was reached, and could not do what it was asked for.
func MayLackQuorum(err error) bool {
	var refused *client.Error
	return errors.Is(err, client.ErrUnknownOutcome) || errors.As(err, &refused) && refused.Status >= http.StatusInternalServerError
}

// ExplainQuorum says who is missing if fewer than a majority of the voters answer, and returns "" otherwise.
func (s *Session) ExplainQuorum(ctx context.Context) string {
	r, err := s.anonymousRoster(ctx)
	if err != nil {
		return ""
	}
	answers := peer.Each(r.Members, func(m client.Member) bool {
		_, err := r.ask.Find(ctx, m.ClientURLs, r.origin.Peer(m.ID))
		return err == nil
	})
	if slices.Contains(answers, true) { // else it is more likely that the advertised URLs cannot be reached from here
		return whoIsMissing(r.Members, answers)
	}
	return ""
}

// whoIsMissing returns "" if most voters answer.
func whoIsMissing(members []client.Member, answers []bool) string {
	voters, what := 0, "members"
	var missing []string
	for i, m := range members {
		if m.Role != "" {
			what = "voting members"
			continue
		}
		if voters++; !answers[i] {
			missing = append(missing, fmt.Sprintf("%s (%s)", cmp.Or(m.Name, strings.Join(m.PeerURLs, ",")), m.ID))
		}
	}
	there, needed := voters-len(missing), voters/2+1
	if there >= needed {
		return ""
	}
	slices.Sort(missing)
	return fmt.Sprintf("Only %d of %d %s can be reached, and the cluster needs %d. Missing: %s.\n"+
		"Start them, or check the network: they may still serve other clients. "+
		"Use `pando recover` only once you have seen that their machines are off: "+
		"see docs/backup.md#recover.", there, voters, what, needed, strings.Join(missing, ", "))
}

// anonymousRoster needs no password, so nobody is asked for one again.
func (s *Session) anonymousRoster(ctx context.Context) (Roster, error) {
	endpoints, err := s.FindEndpoints()
	if err != nil {
		return Roster{}, err
	}
	certificates, err := s.TLSFor(endpoints)
	if err != nil {
		return Roster{}, err
	}
	c, err := client.New(client.Config{Endpoints: endpoints, TLS: certificates, Timeout: s.Timeout})
	if err != nil {
		return Roster{}, err
	}
	return ReadRoster(ctx, c)
}
