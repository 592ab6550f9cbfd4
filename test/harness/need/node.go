package need

import (
	"cmp"
	"os/exec"
	"strings"
	"sync"
)

// Node is lacking without the version of Node.js that test/harness/install/node.sh requires.
var Node = sync.OnceValue(func() Lack {
	reason, err := exec.Command("sh", "-c", installDir+"/node.sh").CombinedOutput()
	if err == nil {
		return ""
	}
	return Lack(cmp.Or(strings.TrimSpace(string(reason)), "needs Node.js: "+err.Error()))
})
