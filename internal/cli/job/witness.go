package job

import (
	"errors"
	"os"
	"os/exec"
	"sync"
	"syscall"
)

// witnesses show who else has got one of the caller's signals, which Go does not tell. The job must
// not get the signal a second time, because that would abort its clean-up.
type witnesses struct {
	inGroup *witness // sees a signal for the process group, as from Ctrl-C or timeout(1)
	outside *witness // sees a signal for every process of a service, as from systemd
}

func startWitnesses() witnesses {
	return witnesses{startWitness(nil), startWitness(&syscall.SysProcAttr{Setsid: true})}
}

// end returns the signal that each witness has seen, or nil. It may be called again.
func (w witnesses) end() (inGroup, outside os.Signal) { return w.inGroup.end(), w.outside.end() }

// witness is an idle process that dies of the first signal that it gets.
type witness struct {
	pid int
	// end waits for the process, and returns the signal that it has seen, or nil.
	end func() os.Signal
}

// startWitness returns a witness that sees nothing if the system lacks cat.
func startWitness(attributes *syscall.SysProcAttr) *witness {
	cat := exec.Command("cat")
	cat.SysProcAttr = attributes
	input, err := cat.StdinPipe()
	if err == nil {
		err = cat.Start()
	}
	if err != nil {
		return &witness{end: func() os.Signal { return nil }}
	}
	return &witness{pid: cat.Process.Pid, end: sync.OnceValue(func() os.Signal {
		input.Close()
		_ = cat.Process.Signal(syscall.SIGCONT) // a stopped process would never end
		return fatalSignal(cat.Wait())
	})}
}

// fatalSignal returns the signal that has killed a command, or nil.
func fatalSignal(result error) os.Signal {
	exit, ok := errors.AsType[*exec.ExitError](result)
	if !ok || exit.Exited() {
		return nil
	}
	return exit.Sys().(syscall.WaitStatus).Signal()
}
