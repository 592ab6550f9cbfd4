package job

import (
	"errors"
	"os"
	"os/exec"
	"sync"
	"syscall"
)

// witness is an idle process that dies of a signal for the whole process group, such as Ctrl-C. Go
// does not tell such a signal from a signal for the caller alone. The job must not get the signal a
// second time, which would abort its clean-up.
type witness struct {
	pid int
	// end waits for the process, and returns the signal that it has seen, or nil.
	end func() os.Signal
}

// startWitness returns a witness that sees nothing if the system lacks cat.
func startWitness() *witness {
	cat := exec.Command("cat")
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
