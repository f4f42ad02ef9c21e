// Package procs starts processes, watches them and ends them by pid. Before signalling a process that another program may have
// started, the package checks the process's command line, because the pid may have been reused.
package procs

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/holdfast-io/holdfast/cmd/internal/bug"
)

// Spec describes a process to start. The process runs in its own session, so that a terminal's Ctrl-C does not reach the process.
type Spec struct {
	Path string
	Args []string
	// Env is added to this process's environment, and overrides variables of the same name.
	Env []string
	// OnlyEnv makes Env the whole environment.
	OnlyEnv bool
	// Dir is the working directory, and User the identity. By default both are the same as this process's.
	Dir  string
	User *syscall.Credential
	// The caller must close Stdout and Stderr. A nil file means /dev/null.
	Stdout, Stderr *os.File
	// DieWithParent makes the kernel kill the child with SIGKILL if this process dies first. It has an effect only on Linux.
	DieWithParent bool
}

// Process is a child of this process. Safe for concurrent use.
type Process struct {
	pid  int
	done chan struct{}
	exit Exit
}

// Exit describes how a process ended.
type Exit struct {
	// Code is the process's exit code, or -1 if a signal ended the process.
	Code int
	// Signal is the signal that ended the process, or 0 if the process exited by itself.
	Signal syscall.Signal
}

// OK reports whether the process exited by itself with code 0.
func (e Exit) OK() bool { return e.Code == 0 && e.Signal == 0 }

// String returns text such as "exit code 1" or "SIGKILL".
func (e Exit) String() string {
	if e.Signal == 0 {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	if name := unix.SignalName(e.Signal); name != "" {
		return name
	}
	return fmt.Sprintf("signal %d", int(e.Signal))
}

// Start starts a process and reaps it when it ends.
func Start(spec Spec) (*Process, error) {
	cmd := exec.Command(spec.Path, spec.Args...)
	cmd.Dir = spec.Dir
	cmd.Env = append(os.Environ(), spec.Env...)
	if spec.OnlyEnv {
		cmd.Env = append([]string{}, spec.Env...) // nil would mean this process's environment
	}
	// Assign only non-nil files, because an interface that holds a nil *os.File is not nil.
	if spec.Stdout != nil {
		cmd.Stdout = spec.Stdout
	}
	if spec.Stderr != nil {
		cmd.Stderr = spec.Stderr
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: spec.User}
	start := cmd.Start
	if spec.DieWithParent {
		start = func() error { return startBound(cmd) }
	}
	if err := start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", spec.Path, err)
	}
	p := &Process{pid: cmd.Process.Pid, done: make(chan struct{})}
	bug.Go(func() { p.wait(cmd) })
	p.awaitIdentity()
	return p, nil
}

// identityLimit is how long to wait for a new process to have its command line. exec needs far less time.
const identityLimit = time.Second

// awaitIdentity waits until the process has its command line, which Is uses to recognize the process. The wait is needed because
// starting a process returns in the middle of exec, before the command line is in place.
func (p *Process) awaitIdentity() {
	deadline := time.Now().Add(identityLimit)
	for p.Alive() && time.Now().Before(deadline) {
		if args, err := commandLine(p.pid); err == nil && len(args) > 0 && args[0] != "" {
			return
		}
		time.Sleep(time.Millisecond)
	}
}

func (p *Process) wait(cmd *exec.Cmd) {
	// The error only repeats the process state. The streams are files, so there is no copying that could fail.
	_ = cmd.Wait()
	p.exit = exitOf(cmd.ProcessState)
	close(p.done)
}

func exitOf(state *os.ProcessState) Exit {
	if ws, ok := state.Sys().(syscall.WaitStatus); ok && ws.Signaled() {
		return Exit{Code: -1, Signal: ws.Signal()}
	}
	return Exit{Code: state.ExitCode()}
}

// Pid returns the process id.
func (p *Process) Pid() int { return p.pid }

// Done returns a channel that is closed when the process has ended and been reaped.
func (p *Process) Done() <-chan struct{} { return p.done }

// Exit returns how the process ended. It is valid only after Done is closed.
func (p *Process) Exit() Exit { return p.exit }

// Alive reports whether the process is still running.
func (p *Process) Alive() bool {
	select {
	case <-p.done:
		return false
	default:
		return true
	}
}

// Signal sends a signal to the process only, not to its group. It is not an error if the process has already ended.
func (p *Process) Signal(sig syscall.Signal) error {
	if !p.Alive() {
		return nil
	}
	return ignoreGone(syscall.Kill(p.pid, sig))
}

// SignalGroup sends a signal to the process's group, which includes children such as those of a shell.
func (p *Process) SignalGroup(sig syscall.Signal) error {
	if !p.Alive() {
		return nil
	}
	return ignoreGone(syscall.Kill(-p.pid, sig))
}

func ignoreGone(err error) error {
	if errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}

// Stop sends SIGTERM, waits for the grace period, and then sends SIGKILL.
func (p *Process) Stop(grace time.Duration) error {
	if err := p.SignalGroup(syscall.SIGTERM); err != nil {
		return err
	}
	_ = p.SignalGroup(syscall.SIGCONT) // a stopped process could not act on SIGTERM
	timer := time.NewTimer(grace)
	defer timer.Stop()
	select {
	case <-p.done:
		return nil
	case <-timer.C:
	}
	if err := p.SignalGroup(syscall.SIGKILL); err != nil {
		return err
	}
	<-p.done
	return nil
}
