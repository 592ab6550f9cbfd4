package ui

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"pando/test/harness/must"
)

// releasedLinks are the places that the alerts, messages and web pages of releases name. A link
// without an anchor is listed with the heading that its readers look for.
var releasedLinks = []string{
	"backup.md#a-drill",
	"backup.md#back-up-to-a-bucket",
	"backup.md#scheduled-backups",
	"clustering.md#a-secure-cluster",
	"clustering.md#adding-a-member",
	"clustering.md#members-certificates",
	"clustering.md#replacing-a-member",
	"clustering.md#sites",
	"clustering.md#when-most-members-are-lost",
	"compatibility.md#what-an-operator-will-notice",
	"helm.md#back-up-and-restore",
	"helm.md#grow-the-volumes",
	"install.md#as-a-service-of-systemd",
	"limits.md#limits-with-a-flag",
	"limits.md#the-quota-of-the-v2-keys",
	"migration.md#back-to-etcd",
	"migration.md#replace-a-single-server",
	"proxy.md#a-program-that-cannot-show-a-certificate",
	"reference/messages.md#a-clock-is-wrong",
	"reference/offsite.md#two-clusters-on-one-prefix",
	"reference/repair.md#a-disk-that-is-mounted-late",
	"security.md#passwords-for-the-v2-api",
	"sharing.md#leave-v2",
	"static-cluster.md#add-a-member",
	"troubleshooting.md#a-repair-waits",
	"troubleshooting.md#alerts",
	"troubleshooting.md#members-differ",
	"troubleshooting.md#the-disk-is-full",
	"troubleshooting.md#the-disk-is-slow",
	"troubleshooting.md#two-clusters",
	"undo.md#undo-a-deletion",
	"v3.md#alarms",
	"v3.md#space",
}

func TestReleasedLinksLeadToTheirSubjects(t *testing.T) {
	h := page(false)
	for _, link := range releasedLinks {
		checkLink(t, h, link)
	}
	for old := range movedPages {
		checkLink(t, h, old)
	}
}

// checkLink opens a link of the manual as a browser does, behind a proxy that adds a path prefix.
func checkLink(t *testing.T, h http.Handler, link string) {
	t.Helper()
	h = http.StripPrefix("/prefix", h)
	place, err := url.Parse("/prefix/ui/manual/" + link)
	must.Succeed(t, err)
	anchor := place.Fragment
	resp, text := get(t, h, place.Path)
	if resp.StatusCode == http.StatusFound {
		place, err = place.Parse(resp.Header.Get("Location"))
		must.Succeed(t, err)
		anchor = cmp.Or(place.Fragment, anchor)
		resp, text = get(t, h, place.Path)
	}
	if resp.StatusCode != http.StatusOK {
		t.Errorf("%s leads to %s: %s", link, place.Path, resp.Status)
	} else if anchor != "" && !strings.Contains(text, `id="`+anchor+`"`) {
		t.Errorf("%s leads to %s, which has no heading %s", link, place.Path, anchor)
	}
}
