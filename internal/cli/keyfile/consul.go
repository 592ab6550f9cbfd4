package keyfile

import (
	"slices"
	"strings"
)

// consulFields are the fields that every entry has in the output of `consul kv export`, and in a
// response of Consul's /v1/kv.
var consulFields = [][]string{
	{"flags", "key", "value"},
	{"CreateIndex", "Flags", "Key", "LockIndex", "ModifyIndex", "Value"},
}

// isConsulList reports whether every entry has exactly Consul's fields, and a value in base64.
func isConsulList(entries []*value) bool {
	for _, entry := range entries {
		var names []string
		for _, field := range entry.elements {
			if !isOneOf(field.name, "session", "namespace", "partition") { // Consul omits them if they are empty
				names = append(names, field.name)
			}
		}
		slices.Sort(names)
		if !slices.ContainsFunc(consulFields, func(fields []string) bool { return slices.Equal(fields, names) }) {
			return false
		}
		v := entry.field("value")
		_, err := decode64(v.text)
		if err != nil || (v.kind != quoted && v.kind != null) {
			return false
		}
	}
	return len(entries) > 0
}

// convertConsulEntry rewrites an entry of such a list as an ordinary entry. Flags that are set and
// sessions stay in it, so that the user is told that they are ignored.
func convertConsulEntry(entry *value) {
	v := entry.field("value")
	v.name = "value64"
	if v.text == "" && strings.HasSuffix(entry.field("key").text, "/") { // a folder
		v.name, v.text = "dir", "true"
	}
	entry.elements = slices.DeleteFunc(entry.elements, func(field *value) bool {
		return strings.HasSuffix(field.name, "Index") || (isOneOf(field.name, "flags") && field.text == "0")
	})
}
