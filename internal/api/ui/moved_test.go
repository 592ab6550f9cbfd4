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
	"backup.md#undo-a-deletion",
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
	"migration.md#move-a-running-cluster",
	"migration.md#replace-a-single-server",
	"monitoring.md#health",
	"proxy.md#a-program-that-cannot-show-a-certificate",
	"reference/api.md#watches-that-end-and-quiet-keys",
	"reference/cluster.md#a-reverted-machine",
	"reference/containers.md#where-etcds-data-is",
	"reference/data.md#removed-and-moved-files",
	"reference/helm.md#back-up-and-restore",
	"reference/helm.md#grow-the-volumes",
	"reference/limits.md#limits-with-a-flag",
	"reference/limits.md#the-quota-of-the-v2-keys",
	"reference/messages.md#a-clock-is-wrong",
	"reference/migration.md#if-the-keys-differ",
	"reference/offsite.md#two-clusters-on-one-prefix",
	"reference/proxy.md#a-program-that-cannot-show-a-certificate",
	"reference/repair.md#a-disk-that-is-mounted-late",
	"reference/security.md#what-a-right-to-a-directory-implies",
	"reference/static-cluster.md#add-a-member",
	"reference/tls.md#old-certificates",
	"reference/tls.md#while-files-are-replaced",
	"reference/tls.md#who-is-let-in",
	"reference/troubleshooting.md#a-clock-is-wrong",
	"reference/troubleshooting.md#a-member-cannot-be-reached",
	"reference/troubleshooting.md#a-member-does-not-catch-up",
	"reference/troubleshooting.md#a-member-is-a-cluster-of-its-own",
	"reference/troubleshooting.md#a-peer-url-has-changed",
	"reference/troubleshooting.md#a-repair-waits",
	"reference/troubleshooting.md#alerts",
	"reference/troubleshooting.md#an-endpoint-fails",
	"reference/troubleshooting.md#damaged-files",
	"reference/troubleshooting.md#members-differ",
	"reference/troubleshooting.md#pandocertificateexpires",
	"reference/troubleshooting.md#pandonoleader",
	"reference/troubleshooting.md#pandopeeraway",
	"reference/troubleshooting.md#the-disk-is-full",
	"reference/troubleshooting.md#the-disk-is-slow",
	"reference/troubleshooting.md#the-leader-keeps-changing",
	"reference/troubleshooting.md#two-clusters",
	"reference/v3.md#alarms",
	"reference/v3.md#space",
	"security.md#passwords-for-the-v2-api",
	"security.md#passwords-for-the-v3-api",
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
