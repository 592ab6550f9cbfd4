package localcmd

import (
	"cmp"
	"context"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
	"unicode/utf8"

	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/cluster/start/enroll"
	"pando/internal/host/fsys"
	"pando/internal/security/auth"
	"pando/internal/security/ca"
)

// CertHelp explains `pando cert`.
const CertHelp = `Writes ca.crt, NAME.crt and NAME.key into the directory --out, and makes NAME a
user of both APIs who may use the keys with the given prefixes. The name root
may do everything. Run it on any member of a cluster that began with --init.

Run it again for a new certificate. Earlier certificates stay valid, and the
rights stay as they are, unless --allow or --allow-read replaces all rights of
the role cert-NAME.`

// CertRevokeHelp explains `pando cert revoke`.
const CertRevokeHelp = `Ends all certificates of the name, and the tokens and certificates that were
made with them, and removes the user.`

// certRequest is `pando cert NAME`.
type certRequest struct {
	out       string
	allow     prefixes
	allowRead prefixes
	ttl       ttl
	newKey    func() (crypto.Signer, error)
}

// Cert is `pando cert`.
func Cert(f *flags.Set) session.Action {
	r := &certRequest{ttl: ttlOf(5 * 365 * 24 * time.Hour), newKey: ca.NewKey}
	f.StringVar(&r.out, "out", "", "`Directory` for the files, created if missing. - prints one PEM file that can stand for each.")
	f.Func("key-type", "`Type` of the key: ecdsa, or rsa for old clients. Default: ecdsa.", r.setKeyType)
	f.Repeatable("allow", "`Prefix` of the keys to read and write, such as /service/. May be repeated.", r.allow.add)
	f.Repeatable("allow-read", "`Prefix` of the keys to read only. May be repeated.", r.allowRead.add)
	f.Var(&r.ttl, "ttl", "`Time` after which the certificate expires.")
	issue := onMember(f, r.issue, "NAME")
	return func(ctx context.Context, s *session.Session, words []string) error {
		if r.out == "" {
			return exit.BadLine(errors.New("usage: pando cert NAME --out DIR [--allow PREFIX]..., " +
				"pando cert list, or pando cert revoke NAME"))
		}
		return issue(ctx, s, words)
	}
}

// CertList is `pando cert list`.
func CertList(f *flags.Set) session.Action { return onMember(f, listHolders) }

// CertRevoke is `pando cert revoke`.
func CertRevoke(f *flags.Set) session.Action { return onMember(f, revokeHolder, "NAME") }

func (r *certRequest) setKeyType(text string) error {
	switch strings.ToLower(text) {
	case "ecdsa", "ec":
		r.newKey = ca.NewKey
	case "rsa":
		r.newKey = ca.NewRSAKey
	default:
		return errors.New("it is ecdsa or rsa")
	}
	return nil
}

// prefixes are the values of a repeated flag.
type prefixes []string

// add takes a star at the end for what v2's patterns mean by it.
func (p *prefixes) add(text string) error {
	switch {
	case text == "": // as from an unset shell variable
		return errors.New("it is empty; write '*' for all keys")
	case !utf8.ValidString(text):
		return errors.New("it has to be UTF-8")
	case strings.Contains(text, ",/"):
		return errors.New("give the flag once for each prefix")
	}
	*p = append(*p, strings.TrimSuffix(text, "*"))
	return nil
}

// issue makes the key here, so that it never travels. The directory is checked first: a failure
// there should leave no user behind.
func (r *certRequest) issue(ctx context.Context, s *session.Session, m *enroll.Local, words []string) error {
	name := words[0]
	if err := enroll.CheckName(name); err != nil {
		return err
	}
	if err := r.prepareDir(); err != nil {
		return err
	}
	key, err := r.newKey()
	if err != nil {
		return err
	}
	public, err := x509.MarshalPKIXPublicKey(key.Public())
	if err != nil {
		return err
	}
	asked := enroll.CertificateRequest{PublicKey: public, Allow: r.allow, AllowRead: r.allowRead, TTL: enroll.Seconds(r.ttl.duration())}
	c, err := change(ctx, func(ctx context.Context) (enroll.Certificate, error) { return m.Issue(ctx, name, asked) })
	if err != nil {
		return err
	}
	for _, prefix := range r.allowRead {
		if !slices.Contains(c.AllowRead, prefix) && !slices.Contains(r.allow, prefix) {
			return fmt.Errorf("the member runs a release before 1.5.0, and has ignored --allow-read: %s %s. "+
				"Upgrade the member, and repeat the command", name, abilities(c.Holder))
		}
	}
	if err := cmp.Or(r.deliver(s, c, ca.EncodeKey(key)), s.Flush()); err != nil {
		return err
	}
	for _, prefix := range slices.Concat(r.allow, r.allowRead) {
		if strings.HasPrefix(prefix, "/") && !strings.HasSuffix(prefix, "/") {
			fmt.Fprintf(s.Err, "note: the prefix %[1]s also covers %[1]s2; %[1]s/ would be the directory alone\n", prefix)
		}
	}
	return nil
}

// deliver prints the files, or writes them durably.
func (r *certRequest) deliver(s *session.Session, c enroll.Certificate, key []byte) error {
	report := console.Object{"name": c.Name, "allow": console.JSONList(c.Allow), "expires": c.Expires}
	if c.AllowRead != nil {
		report["allowRead"] = c.AllowRead
	}
	if c.Edited != nil {
		report["edited"] = c.Edited
	}
	about := fmt.Sprintf("%s %s; the certificate expires %s", c.Name, abilities(c.Holder), c.Expires.Format(time.RFC3339))
	if r.out == "-" {
		report["ca"], report["cert"], report["key"] = c.CA, c.Certificate, string(key)
		return s.Format.Print(s.Out, report, func() error { // the holder's certificate has to be the first
			fmt.Fprintf(s.Out, "# %[1]s.crt\n%[2]s# ca.crt\n%[3]s# %[1]s.key\n%[4]s", c.Name, c.Certificate, c.CA, key)
			err := s.Flush()
			fmt.Fprintln(s.Err, about)
			return err
		})
	}
	out, pair := ca.Dir(r.out), ca.Pair(c.Name)
	caFile, certFile, keyFile := out.CertFile(ca.CAPair), out.CertFile(pair), out.KeyFile(pair)
	err := errors.Join(
		ca.WriteFile(caFile, []byte(c.CA), 0o644),
		ca.WriteFile(keyFile, key, 0o600),
		ca.WriteFile(certFile, []byte(c.Certificate), 0o644),
	)
	if err != nil {
		return err
	}
	report["caFile"], report["certFile"], report["keyFile"] = caFile, certFile, keyFile
	return s.ShowLine(report, fmt.Sprintf("wrote %s, %s and %s\n%s", caFile, certFile, keyFile, about))
}

func (r *certRequest) prepareDir() error {
	if r.out == "-" {
		return nil
	}
	if err := os.MkdirAll(r.out, 0o755); err != nil {
		return err
	}
	if _, err := os.Stat(ca.Dir(r.out).KeyFile(ca.CAPair)); err == nil {
		return fmt.Errorf("%s has a CA, whose files would be overwritten: choose another --out", r.out)
	}
	return fsys.Writable(r.out)
}

// abilities is rights with a verb.
func abilities(h enroll.Holder) string {
	if h.AllowRead != nil || h.Edited != nil {
		return "may use " + rights(h)
	}
	return "reads and writes " + rights(h)
}

// describe lists patterns, and marks those that allow only reading or only writing.
func describe(p auth.Patterns, before string) (all []string) {
	for _, pattern := range slices.Compact(slices.Sorted(slices.Values(slices.Concat(p.Read, p.Write)))) {
		switch {
		case !slices.Contains(p.Write, pattern):
			pattern += " (read-only)"
		case !slices.Contains(p.Read, pattern):
			pattern += " (write-only)"
		}
		all = append(all, before+pattern)
	}
	return all
}

// rights says which keys a holder reaches.
func rights(h enroll.Holder) string {
	readable := slices.Concat(h.Allow, h.AllowRead)
	all := describe(auth.Patterns{Read: enroll.Starred(readable), Write: enroll.Starred(h.Allow)}, "")
	if h.Edited != nil {
		all = append(describe(h.Edited.V2, "v2 "), describe(h.Edited.V3, "v3 ")...)
	}
	if h.Adopted {
		all = append(all, "what its other roles allow")
	}
	switch {
	case h.Name == auth.RootName:
		return "everything"
	case all == nil:
		return "nothing (see --allow)"
	}
	return strings.Join(all, ", ")
}

func listHolders(ctx context.Context, s *session.Session, m *enroll.Local, _ []string) error {
	all, err := m.Holders(ctx)
	if err != nil {
		return err
	}
	return s.Format.Print(s.Out, console.JSONList(all), func() error {
		table := tabwriter.NewWriter(s.Out, 0, 0, 2, ' ', 0)
		for _, h := range all {
			state := "expires " + h.Expires.Format(time.RFC3339)
			if h.Ended {
				state = "needs a new certificate"
			}
			fmt.Fprintf(table, "%s\t%s\t%s\n", h.Name, state, rights(h))
		}
		return table.Flush()
	})
}

func revokeHolder(ctx context.Context, s *session.Session, m *enroll.Local, words []string) error {
	name := words[0]
	if err := enroll.CheckName(name); err != nil {
		return err
	}
	h, err := change(ctx, func(ctx context.Context) (enroll.Revocation, error) { return m.RevokeHolder(ctx, name) })
	if err != nil {
		return err
	}
	text := "revoked the certificates of " + name
	if h.Adopted {
		text += "; the user stays, because it was there before"
	} else {
		text += ", and removed the user"
	}
	for _, id := range h.EndedTokens {
		text += "\nrevoked token " + id + ", which may have been made with them"
	}
	for _, other := range h.EndedHolders {
		text += "\nrevoked the certificates of " + other + ", because one was made with them; the user stays"
	}
	err = cmp.Or(s.ShowLine(h, text), s.Flush())
	if len(h.Unchecked) > 0 {
		fmt.Fprintf(s.Err, "note: these stay valid, and Pando 1.1.0 has not recorded who made them. "+
			"Check them if %s had root's rights: %s\n", name, strings.Join(h.Unchecked, ", "))
	}
	if name == auth.RootName || len(h.EndedTokens)+len(h.EndedHolders) > 0 {
		fmt.Fprintln(s.Err, "note: if a certificate was stolen, check the changes of users, roles and members in `pando history`. "+
			"A machine that has joined has the CA's key, and only a new CA locks it out")
	}
	return err
}
