package acceptance

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// enterCommand makes the test's program confine itself and become another one.
const enterCommand = "enter"

// confinement is where and as whom a program runs: in a root of its own, as the first process of its namespace.
type confinement struct {
	Root string
	// Scratch is an empty directory, if what is written to the root is to be forgotten.
	Scratch  string
	ReadOnly bool
	Mounts   []mount
	// Network is a namespace of `ip netns`; empty: that of the tests.
	Network, Hostname string
	User, Group       int
	Groups            []int
	// Privileged keeps the capabilities of root.
	Privileged bool
	Dir        string
	Env        []string
}

type mount struct {
	From, To string
	ReadOnly bool
}

func (c confinement) command(args ...string) *exec.Cmd {
	spec, _ := json.Marshal(struct { // of texts and numbers
		confinement
		Args []string
	}{c, args})
	cmd := exec.Command("/proc/self/exe", enterCommand, string(spec))
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWUTS}
	return cmd
}

func (c confinement) try(args ...string) (string, error) {
	return output(c.command(args...), strings.Join(args, " "))
}

// enter returns only with an error.
func enter(spec string) error {
	var c struct {
		confinement
		Args []string
	}
	if err := json.Unmarshal([]byte(spec), &c); err != nil {
		return err
	}
	runtime.LockOSThread() // the network and the capabilities are a thread's
	if c.Network != "" {
		network, err := unix.Open("/run/netns/"+c.Network, unix.O_RDONLY|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		if err := errors.Join(unix.Setns(network, unix.CLONE_NEWNET), unix.Sethostname([]byte(c.Hostname))); err != nil {
			return err
		}
	}
	if err := errors.Join(c.changeRoot(), c.changeUser(), os.Chdir(filepath.Join("/", c.Dir))); err != nil {
		return err
	}
	os.Clearenv()
	for _, variable := range c.Env {
		name, value, _ := strings.Cut(variable, "=")
		if err := os.Setenv(name, value); err != nil {
			return err
		}
	}
	program, err := exec.LookPath(c.Args[0])
	if err != nil {
		return err
	}
	return syscall.Exec(program, c.Args, os.Environ())
}

func (c confinement) changeRoot() error {
	root := c.Root
	if c.Scratch != "" {
		root = filepath.Join(c.Scratch, "root")
		if err := errors.Join(unix.Mount("tmpfs", c.Scratch, "tmpfs", 0, ""), overlay(c.Root, c.Scratch)); err != nil {
			return err
		}
	}
	mounts := slices.Clone(c.Mounts)
	for _, device := range []string{"/dev/null", "/dev/urandom"} {
		mounts = append(mounts, mount{From: device, To: device})
	}
	for _, m := range mounts {
		if err := m.bind(root); err != nil {
			return fmt.Errorf("mount %s: %w", m.To, err)
		}
	}
	proc := filepath.Join(root, "proc")
	if err := errors.Join(os.MkdirAll(proc, 0o755), unix.Mount("proc", proc, "proc", unix.MS_RDONLY, "")); err != nil {
		return err
	}
	if c.ReadOnly {
		if err := unix.Mount("", root, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, ""); err != nil {
			return err
		}
	}
	return unix.Chroot(root)
}

// overlay makes DIR/root, which has what lower has and keeps changes to itself.
func overlay(lower, dir string) error {
	root, upper, work := filepath.Join(dir, "root"), filepath.Join(dir, "upper"), filepath.Join(dir, "work")
	return errors.Join(os.Mkdir(root, 0o755), os.Mkdir(upper, 0o755), os.Mkdir(work, 0o755), os.Chmod(upper, 0o755),
		unix.Mount("overlay", root, "overlay", 0, fmt.Sprintf("lowerdir=%s,upperdir=%s,workdir=%s", lower, upper, work)))
}

func (m mount) bind(root string) error {
	to := filepath.Join(root, m.To)
	from, err := os.Stat(m.From)
	if err != nil {
		return err
	}
	if _, missing := os.Stat(to); missing != nil && from.IsDir() {
		err = os.MkdirAll(to, 0o755)
	} else if missing != nil {
		err = errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, nil, 0o644))
	}
	if err = errors.Join(err, unix.Mount(m.From, to, "", unix.MS_BIND, "")); err != nil || !m.ReadOnly {
		return err
	}
	return unix.Mount("", to, "", unix.MS_BIND|unix.MS_REMOUNT|unix.MS_RDONLY, "")
}

func (c confinement) changeUser() error {
	if !c.Privileged {
		for capability := uintptr(0); unix.Prctl(unix.PR_CAPBSET_DROP, capability, 0, 0, 0) == nil; {
			capability++
		}
		if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
			return err
		}
	}
	return errors.Join(syscall.Setgroups(c.Groups), syscall.Setgid(c.Group), syscall.Setuid(c.User))
}

// process is one that a test has started.
type process struct {
	cmd  *exec.Cmd
	done chan struct{}
}

// start appends what the command prints to a file.
func start(cmd *exec.Cmd, log string) (*process, error) {
	file, err := os.OpenFile(log, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	cmd.Stdout, cmd.Stderr = file, file
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	p := &process{cmd, make(chan struct{})}
	go func() {
		_ = cmd.Wait() // exitCode tells
		close(p.done)
	}()
	return p, nil
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// exitCode is -1 after a signal.
func (p *process) exitCode() int {
	<-p.done
	return p.cmd.ProcessState.ExitCode()
}

func (p *process) signal(s syscall.Signal) {
	_ = p.cmd.Process.Signal(s) // it may have ended
}

func (p *process) kill() {
	p.signal(syscall.SIGKILL)
	<-p.done
}

// servers are what several tests use; they end with the last test.
var servers struct {
	sync.Mutex
	ends []func()
}

func atEnd(end func()) {
	servers.Lock()
	defer servers.Unlock()
	servers.ends = append(servers.ends, end)
}

func endServers() {
	for _, end := range slices.Backward(servers.ends) {
		end()
	}
}
