package ui

// movedPages gives the present place of each page that a release had under another path. Alerts,
// log messages and bookmarks still name those paths.
//
// A browser keeps the anchor of its request, unless the new place has an anchor of its own.
var movedPages = map[string]string{
	"bench.md":                    "reference/performance.md#measure-a-server",
	"compatibility.md":            "reference/compatibility.md",
	"guarantees.md":               "reference/guarantees.md",
	"helm.md":                     "reference/kubernetes.md",
	"kubernetes.md":               "reference/kubernetes.md",
	"limits.md":                   "reference/limits.md",
	"metrics.md":                  "reference/metrics.md",
	"older-versions.md":           "reference/older-versions.md",
	"performance.md":              "reference/performance.md",
	"production.md":               "install.md#a-checklist-for-production",
	"proxy.md":                    "reference/proxy.md",
	"reference/additions.md":      "reference/api.md#additions-to-the-keys-api",
	"reference/bench.md":          "reference/performance.md#measure-a-server",
	"reference/clients.md":        "clients.md",
	"reference/containers.md":     "reference/migration.md",
	"reference/helm.md":           "reference/kubernetes.md",
	"reference/messages.md":       "reference/troubleshooting.md",
	"reference/monitoring.md":     "monitoring.md",
	"reference/programs.md":       "clients.md",
	"reference/repair.md":         "reference/troubleshooting.md",
	"reference/static-cluster.md": "clustering.md",
	"reference/ui.md":             "client.md",
	"settings.md":                 "reference/settings.md",
	"sharing.md":                  "reference/sharing.md",
	"static-cluster.md":           "clustering.md",
	"troubleshooting.md":          "reference/troubleshooting.md",
	"undo.md":                     "backup.md#undo-a-deletion",
	"v3.md":                       "reference/v3.md",
}
