package process

import (
	"github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"
)

// Notify tells the service manager that started this process, if it is one that
// listens on NOTIFY_SOCKET, what the process is about to do: sd_notify(3).
func Notify(state string, log *zap.Logger) {
	if _, err := daemon.SdNotify(false, state); err != nil {
		log.Warn("cannot notify the service manager", zap.String("state", state), zap.Error(err))
	}
}
