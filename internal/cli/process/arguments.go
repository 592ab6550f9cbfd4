package process

import (
	"os"
	"strings"
	"unsafe"
)

// HideArgument overwrites a secret in the command line, which every user of the machine can read
// with ps and which /debug/vars shows. It returns a copy of the secret, because the string that was
// given may be a part of the command line. It has to be called before other goroutines read os.Args.
func HideArgument(secret string) string {
	secret = strings.Clone(secret)
	for _, arg := range os.Args[1:] {
		if i := strings.Index(arg, secret); i >= 0 && secret != "" {
			// The strings of os.Args are the kernel's own copy of the command line, which is writable.
			copy(unsafe.Slice(unsafe.StringData(arg), len(arg))[i:], strings.Repeat("x", len(secret)))
		}
	}
	return secret
}
