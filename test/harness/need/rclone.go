package need

import (
	"os"
	"os/exec"
	"strings"
	"sync"
)

// Rclone is Program for an rclone that can serve S3. It adds what test/harness/install/rclone.sh
// installs to PATH.
var Rclone = sync.OnceValue(func() Lack {
	if dir, err := installedBy("rclone.sh"); err == nil {
		os.Setenv("PATH", dir+":"+os.Getenv("PATH"))
	}
	help, _ := exec.Command("rclone", "serve", "s3", "--help").Output()
	if strings.Contains(string(help), "--auth-key") {
		return ""
	}
	return "needs rclone 1.65 or later (make prove takes it from conda-forge if there is micromamba)"
})
