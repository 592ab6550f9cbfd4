package process

import (
	"os"
	"strings"
	"time"
	_ "time/tzdata" // for a container without zone files
)

// UseZone makes the zone that TZ names the local one. Package time does that by itself, but it may be
// asked before the embedded zones are there. It is called before any goroutine starts.
func UseZone() {
	name := strings.TrimPrefix(os.Getenv("TZ"), ":")
	if zone, err := time.LoadLocation(name); name != "" && err == nil {
		time.Local = zone
	}
}
