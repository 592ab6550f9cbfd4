//go:build !linux && !darwin && !freebsd

package main

import (
	"fmt"
	"os"
)

// main imports nothing of Pando, so that other systems get advice instead of compiler errors.
func main() {
	fmt.Fprintln(os.Stderr, "Pando needs Linux, macOS or FreeBSD. On Windows, use WSL. Or use the container: "+
		"docker build -t pando . && docker run -p 127.0.0.1:2379:2379 pando")
	os.Exit(1)
}
