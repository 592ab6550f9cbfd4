package job

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
)

// identity is a process's ID and start time. The start time matters because IDs are reused.
type identity string

func identityOf(pid int, started any) identity { return identity(fmt.Sprint(pid, " ", started)) }

// process is a row of the system's process table.
type process struct {
	identity
	pid, parent, group int
}

// signal ignores errors, because the process may have ended, or belong to another user.
func (p process) signal(sig os.Signal) { _ = syscall.Kill(p.pid, sig.(syscall.Signal)) }

// tree finds the processes of a job.
type tree struct {
	command int // the command's ID, until the command has been waited for
	// older processes ran before the job. After an exec, some of them may be the caller's children.
	older map[identity]bool
	// known processes were found by the last scan, and stay in the job if they lose their parent.
	known map[identity]bool
	// mark is a variable by which a watchdog finds the orphans that no scan has seen.
	mark string
}

// newTree is called before the job starts. After an error, the tree may miss processes.
func newTree() (*tree, error) {
	all, err := listProcesses()
	return &tree{older: identities(all)}, errors.Join(err, adoptOrphans())
}

// scan returns the job's processes, and reaps the adopted processes that have ended. Parents come
// first, so that a script is signaled before it can continue with its next line.
func (t *tree) scan(witnesses ...int) []process {
	all, err := listProcesses()
	if err != nil {
		return nil
	}
	byID, children := map[int]process{}, map[int][]process{}
	for _, p := range all {
		byID[p.pid] = p
	}
	var found []process
	self := os.Getpid()
	for _, p := range all {
		switch {
		case t.older[p.identity], slices.Contains(witnesses, p.pid):
		case p.pid == t.command, t.mark != "" && hasVariable(p.pid, t.mark):
			found = append(found, p)
		case p.parent == self:
			// A reaped process counts once more, because the list may lack its last child.
			_, _ = syscall.Wait4(p.pid, nil, syscall.WNOHANG, nil)
			found = append(found, p)
		case t.known[p.identity] && !t.known[byID[p.parent].identity]:
			found = append(found, p)
		default:
			children[p.parent] = append(children[p.parent], p)
		}
	}
	for i := 0; i < len(found); i++ {
		found = append(found, children[found[i].pid]...)
	}
	t.known = identities(found)
	return found
}

func identities(all []process) map[identity]bool {
	set := map[identity]bool{}
	for _, p := range all {
		set[p.identity] = true
	}
	return set
}
