package endpoint

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// This file has the one rule for turning what a user types into a key of the v2 API. Package
// client and the commands follow it. It does not apply to v3 keys, which are taken as typed.

// KeyName returns a key as the server's responses spell it. It begins with a slash, and has no empty
// element, no "." and no "..". A ".." never leads above the root.
func KeyName(typed string) string { return path.Clean("/" + typed) }

// CleanKey returns a key as a request spells it. That is its KeyName, with a final slash if one was typed.
// Roles need the slash: the pattern /app/* covers /app/, but not /app.
func CleanKey(typed string) string {
	name := KeyName(typed)
	if strings.HasSuffix(typed, "/") && name != "/" {
		return name + "/"
	}
	return name
}

// CheckRecursiveDelete refuses a key whose dots would turn a slip, such as a loop over the output of
// `ls -a`, into the deletion of a whole directory.
func CheckRecursiveDelete(typed string) error {
	if path.Base("/"+typed) == "." || slices.Contains(strings.Split(typed, "/"), "..") {
		return fmt.Errorf(`refusing to remove %q recursively: name the directory without "." and ".."`, typed)
	}
	return nil
}
