package overview

import "strings"

// portTroubles keep clients or members out of a member that works, or let strangers in.
func portTroubles(m *Member, s Status) []trouble {
	name, raise, limitClue := m.called(), "--max-"+s.AtLimit, ""
	if s.AtLimit == "connections" {
		raise += " or the limit of open files"
		limitClue = "new clients are refused" // that warning names a client's address, so it is not public
	}
	// A self-managed member renews its certificates when two thirds of their lifetime are left.
	own := orZero(s.Certificate)
	overdue := func(kind, subject, help, clue string) trouble {
		left, listed := s.Overdue[kind]
		ofClient := kind == "client"
		return trouble{
			label: "old certificate", applies: listed && (ofClient || own.Left >= own.Life/3), note: ofClient,
			text: subject + " " + name + " " + ends(left), help: help, clue: clue,
			page: "reference/troubleshooting.md#pandocertificateexpires",
		}
	}
	const notRenewed, whyNot = "The member should have renewed it.", "cannot renew"
	return []trouble{
		{
			label: "at its limit", applies: s.AtLimit != "",
			text: name + " has too many " + s.AtLimit + ", and refuses new ones",
			help: "Unless a client leaks them, raise " + raise + ".", clue: limitClue,
			page: "reference/limits.md#limits-with-a-flag",
		}, {
			label: "old certificate", applies: own.Left < own.Life/3,
			text: "The certificate of " + name + " " + ends(own.Left), help: notRenewed, clue: whyNot,
			page: "clustering.md#members-certificates",
		},
		overdue("member", "The peer certificate of", "Renew --peer-cert-file, and any --peer-client-cert-file, "+
			"before you restart a member. With an expired certificate, members cannot connect again.", ""),
		overdue("server", "The server certificate of", "Renew --cert-file. The member needs no restart.", ""),
		overdue("ca", "A CA certificate of", "Renew or replace the CA.", "must be renewed (ca)"),
		overdue("root", "Root's certificate on", notRenewed, whyNot),
		overdue("client", "The certificate of a client of", "Give that client a new certificate.", "must be renewed (client)"),
		{
			label: "bad certificate", applies: s.StaleCertificates,
			text: name + " cannot load its new certificate files",
			help: "It keeps the old certificates, but would not start again.", clue: "cannot be used, the old",
			page: "reference/tls.md#while-files-are-replaced",
		}, {
			label: "open port", applies: s.OpenClientPort, note: s.PasswordsProtect,
			text: "The client port of " + name + " has a CA, but demands no certificate",
			help: "Add --client-cert-auth once all clients have certificates. If they need none, omit --trusted-ca-file.",
			page: "reference/tls.md#who-is-let-in",
		}, {
			label: "open port", applies: s.OpenPeerPort,
			text: "The peer port of " + name + " has a CA, but demands no certificate",
			help: "Passwords do not protect this port. Add --peer-client-cert-auth.",
			page: "reference/tls.md#who-is-let-in",
		},
	}
}

func ends(secondsLeft float64) string {
	if secondsLeft <= 0 {
		return "has expired"
	}
	return "expires in " + Span(secondsLeft)
}

// endpointTroubles are those that only a client sees. A failing URL that is merely advertised earns a
// note, because the client may be behind a load balancer or a mapped port.
func (c *Cluster) endpointTroubles() (all []trouble) {
	for _, e := range c.BadEndpoints {
		m := c.Member(e.Member)
		down := m.ID != "" && m.Status == nil && m.Troubled
		reported := down || orZero(m.Status).AtLimit == "connections"
		crowded := strings.Contains(e.Reason, "too many connections") // the member's report may be older than this refusal
		t := trouble{
			applies: !reported || e.Foreign, note: !e.Given && !e.Foreign,
			text: "This client cannot use the endpoint " + e.URL, help: "The error is: " + e.Reason + ".",
			page: "reference/troubleshooting.md#an-endpoint-fails",
		}
		if e.Foreign {
			t.text = "A different cluster responds at " + e.URL
			t.help = "Clients get other keys there (" + e.Reason + "). Keep all data directories."
		} else if m.ID != "" && !crowded {
			t.text = "This client cannot reach " + m.called() + " at " + e.URL + " (" + e.Reason + ")"
			t.help = "If other clients fail too, check --listen-client-urls, --advertise-client-urls, the firewall and any certificate."
		}
		all = append(all, t)
	}
	return all
}
