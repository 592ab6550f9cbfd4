package cli

import (
	"errors"
	"fmt"
	"os"
	"os/signal"
	"runtime"
	"strings"
	"time"

	"github.com/coreos/go-systemd/v22/daemon"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"

	"pando/config"
	"pando/internal/backup/offsite"
	"pando/internal/cli/clientcmd"
	"pando/internal/cli/process"
	"pando/internal/cluster/etcd3"
	"pando/internal/host"
	"pando/internal/logging"
	"pando/internal/monitoring/warnings"
	"pando/raft"
	"pando/server"
)

// serve runs a member or a proxy until a signal comes or it fails. It ends as etcd does: by the signal that stopped it.
func serve(args []string, asEtcd bool) int {
	process.IgnoreSignals()
	parse := config.Parse
	if asEtcd {
		parse = config.ParseAsEtcd
	}
	cfg, err := parse(args)
	if err == nil {
		_, err = offsite.OfMember(cfg) // before the log repeats the settings
	}
	if err == nil {
		err = etcd3.CheckSettings(cfg)
	}
	if err != nil {
		return clientcmd.RefuseServer(os.Stdout, os.Stderr, args, err)
	}
	if join := &cfg.Enrollment.Join; !strings.HasPrefix(*join, "@") {
		*join = process.HideArgument(*join)
	}
	limits := host.ReadLimits()
	process.LimitMemory(cfg.Limits.Memory, limits)
	process.SeparateCollector(limits)
	host.RelaxTimers()
	log, setLevel := process.NewLogger(cfg)
	log, _ = warnings.Attach(log) // the server takes the list over, with the warnings about the settings
	defer func() { _ = log.Sync() }()
	zap.RedirectStdLog(log) // net/http's client logs there, for example a response that nobody has asked for
	log.Info("starting Pando "+config.Version, zap.String("name", cfg.Name), logging.MarkRoutine)
	for _, n := range cfg.Notes {
		log.Log(n.Level, n.Text, markOf(n))
	}
	process.ReportLimits(limits, log)
	sig, err := runServer(cfg, log, setLevel)
	switch {
	case errors.Is(err, raft.ErrRemoved): // what was asked for, so that nobody starts it again
		log.Info(err.Error())
		log.Info("to add this machine again, run `pando rejoin`. Keep its old data: " +
			"if another member was recovered or forced, it may have the only copy of recent writes")
		return 0
	case err != nil:
		log.Error("fatal", zap.Error(err))
		if cfg.LogLevel > zap.ErrorLevel { // the reason for an exit is told at every level
			errOut := logging.NewSpool(zapcore.AddSync(os.Stderr), logging.SpoolOptions{})
			fmt.Fprintln(errOut, "fatal:", err)
			_ = errOut.Sync()
		}
		return 1
	}
	_ = log.Sync()
	return process.EndBy(sig)
}

// markOf keeps the warnings about etcd's ignored settings out of `pando status`.
func markOf(n config.Note) zap.Field {
	if strings.Contains(n.Text, "has no meaning for pando") {
		return logging.MarkOmit
	}
	return zap.Skip()
}

// extendStartTimeout asks systemd for 30 more seconds, so that a long catch-up does not fail the unit.
const extendStartTimeout = "EXTEND_TIMEOUT_USEC=30000000"

// runServer starts a member or a proxy and closes it again when a signal comes or it fails. It returns the signal that ended
// it, or why it could not go on. A second signal ends the process at once.
func runServer(cfg *config.Config, log *zap.Logger, setLevel func(name string) bool) (os.Signal, error) {
	var signals <-chan os.Signal
	started, settled := make(chan struct{}, 1), make(chan struct{}, 1)
	p, err := server.Start(cfg, server.Options{
		Logger: log, SetLogLevel: setLevel,
		Opening: func() { signals = process.WatchSignals() },
		Started: func() { started <- struct{}{} },
		Settled: func(urls []string, first bool) {
			log.Info("ready to serve client requests") // etcd's words, which scripts wait for
			line, try := welcome(cfg, urls)
			if first && try != "" { // later the command would write into a store that is in use
				line += "; try: " + try
			}
			log.Info(line)
			settled <- struct{}{}
		},
	})
	if err != nil {
		return nil, err
	}
	process.AdaptCollector()
	starting := time.NewTicker(time.Second)
	defer starting.Stop()
	for {
		select {
		case <-starting.C:
			process.Notify(extendStartTimeout, log)
		case <-started:
			starting.Stop()
			process.Notify(daemon.SdNotifyReady, log)
		case <-settled:
			runtime.GC() // What was read from the disk is garbage now, as much as there is in use, and would stay for minutes.
			process.ReleaseProgram()
		case sig := <-signals:
			signal.Reset(process.StopSignals...)
			log.Info("received "+sig.String()+" signal, shutting down...", zap.String("signal", sig.String()), logging.MarkRoutine)
			process.Notify(daemon.SdNotifyStopping, log)
			return sig, p.Close()
		case <-p.Failed():
			process.Notify(daemon.SdNotifyStopping, log)
			return nil, p.Close()
		}
	}
}
