package instructions

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// countable is true if instructions can be counted on this platform.
const countable = true

// childVariable is the environment variable that marks a test binary as the child process whose instructions are counted.
const childVariable = "HOLDFAST_TEST_COUNTED_CHILD"

// childEnv is the environment of the child process. It turns off everything that makes instruction counts vary. Garbage collection,
// preemption and heap sampling differ between runs. CPU features differ between processors, and select different code for copying
// and clearing memory. The child's own waits must outlast the counting, during which its other threads are frozen.
var childEnv = []string{
	childVariable + "=1", "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=off", "HOLDFAST_TEST_PATIENCE=1h",
	"GODEBUG=asyncpreemptoff=1,memprofilerate=0,cpu.erms=off,cpu.fsrm=off,cpu.avx=off,cpu.avx2=off,cpu.avx512f=off",
}

// `patience` is how long a child may go without a step or a signal. It guards against a hanging child. The whole count has no
// limit, because every step waits for the scheduler twice, which takes many times longer on a busy machine.
const patience = time.Minute

// `mark` is the signal that the child sends itself, so that the tracing process sees the child stop.
const mark = unix.SIGUSR1

func inChild() bool { return os.Getenv(childVariable) != "" }

func stop() {
	_, _, _ = syscall.RawSyscall(unix.SYS_TGKILL, uintptr(os.Getpid()), uintptr(unix.Gettid()), uintptr(mark))
}

// `count` runs the named test again in a child process, which signals the start and the end of each batch. `count` counts the
// instructions that the signalling thread executes in between. It returns the count of the cheapest batch, because now and then a
// batch needs more memory than the others, or receives a message.
func count(test string, profiled bool) (best steps, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // a tracer is a thread, which ends with this goroutine
		best, err = countHere(test, profiled)
	}()
	<-done
	return best, err
}

func countHere(test string, profiled bool) (best steps, err error) {
	output, err := os.CreateTemp("", "instructions")
	if err != nil {
		return best, err
	}
	defer func() {
		_ = output.Close()
		_ = os.Remove(output.Name())
	}()
	cmd := exec.Command(os.Args[0], "-test.run=^"+strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")+"$", "-test.count=1")
	cmd.Env = append(os.Environ(), childEnv...)
	cmd.Stdout, cmd.Stderr = output, output
	cmd.SysProcAttr = &syscall.SysProcAttr{Ptrace: true}
	if err := cmd.Start(); err != nil {
		return best, fmt.Errorf("%w: %w", errRefused, err)
	}
	pid := cmd.Process.Pid
	c := child{pid: pid, watchdog: time.AfterFunc(patience, func() { _ = unix.Kill(pid, unix.SIGKILL) })}
	defer func() {
		c.end()
		c.watchdog.Stop()
		_ = cmd.Process.Release()
	}()
	err = c.begin()
	for n := range counted {
		if err != nil {
			break
		}
		var s steps
		if s, err = c.batch(profiled); err == nil && (n == 0 || s.all < best.all) {
			best = s
		}
	}
	if err != nil {
		said, _ := os.ReadFile(output.Name())
		err = fmt.Errorf("%w; it said:\n%s", err, said)
	}
	return best, err
}

// child is a process that this thread traces.
type child struct {
	pid      int
	watchdog *time.Timer // kills the child when a wait for it lasts longer than `patience`
}

// `end` kills the child, whether stopped or running, and waits for the child to exit.
func (c child) end() {
	_ = unix.Kill(c.pid, unix.SIGKILL)
	for {
		var status unix.WaitStatus
		tid, err := c.wait(-1, &status)
		if err != nil || tid == c.pid && (status.Exited() || status.Signaled()) {
			return
		}
	}
}

// `wait` waits for one given thread of the child, or for any of the child's threads.
func (c child) wait(tid int, status *unix.WaitStatus) (int, error) {
	c.watchdog.Reset(patience)
	for {
		tid, err := unix.Wait4(tid, status, unix.WALL|unix.WNOTHREAD, nil)
		if !errors.Is(err, unix.EINTR) {
			return tid, err
		}
	}
}

// `begin` takes control of the child at the start of its program.
func (c child) begin() error {
	var status unix.WaitStatus
	if _, err := c.wait(c.pid, &status); err != nil {
		return err
	}
	if err := unix.PtraceSetOptions(c.pid, unix.PTRACE_O_TRACECLONE|unix.PTRACE_O_EXITKILL); err != nil {
		return fmt.Errorf("%w: %w", errRefused, err)
	}
	return c.fixRandom()
}

// `batch` counts the instructions of the next batch, which has two marks at its start and one at its end. The runtime may have asked
// the goroutine to yield just before the other threads are frozen. The goroutine then yields between the first two marks, uncounted.
func (c child) batch(profiled bool) (s steps, err error) {
	tid, err := c.runToMark()
	if err != nil {
		return s, err
	}
	if err := c.freezeOthers(tid); err != nil {
		return s, err
	}
	if err := c.runAloneToMark(tid); err != nil {
		return s, err
	}
	return c.stepToMark(tid, profiled)
}

// runAloneToMark lets one thread run to its next mark at full speed. In single steps, a periodic timer would always be due. Its
// goroutine would then starve the one that has yielded, because the runtime's monitor thread is frozen.
func (c child) runAloneToMark(tid int) error {
	for {
		if err := unix.PtraceCont(tid, 0); err != nil {
			return err
		}
		var status unix.WaitStatus
		if _, err := c.wait(tid, &status); err != nil {
			return err
		}
		if !status.Stopped() {
			return errors.New("the child process ended at the start of a batch")
		}
		if status.StopSignal() == mark {
			return nil
		}
	}
}

// stepToMark counts the instructions of a thread up to its next mark.
func (c child) stepToMark(tid int, profiled bool) (s steps, err error) {
	if profiled {
		s.at = map[uintptr]int64{}
	}
	for {
		if profiled {
			var regs unix.PtraceRegs
			if err := unix.PtraceGetRegs(tid, &regs); err != nil {
				return s, err
			}
			s.at[uintptr(regs.Rip)]++
		}
		if err := unix.PtraceSingleStep(tid); err != nil {
			return s, err
		}
		var status unix.WaitStatus
		if _, err := c.wait(tid, &status); err != nil {
			return s, err
		}
		switch {
		case !status.Stopped():
			return s, errors.New("the child process ended while its instructions were counted")
		case status.StopSignal() == mark:
			return s, nil
		case status.StopSignal() == unix.SIGTRAP:
			s.all++
		}
	}
}

// fixRandom overwrites the 16 random bytes that the kernel gives a new process. Go derives the seeds of maps and hashes from these
// bytes, so fixing the bytes makes the same keys collide in every run.
func (c child) fixRandom() error {
	const atRandom = 25 // AT_RANDOM in linux/auxvec.h
	auxv, err := os.ReadFile("/proc/" + strconv.Itoa(c.pid) + "/auxv")
	if err != nil {
		return err
	}
	for ; len(auxv) >= 16; auxv = auxv[16:] {
		if binary.LittleEndian.Uint64(auxv) == atRandom {
			_, err := unix.PtracePokeData(c.pid, uintptr(binary.LittleEndian.Uint64(auxv[8:])), []byte("always the same."))
			return err
		}
	}
	return errors.New("the child process has no AT_RANDOM entry in its auxiliary vector")
}

// runToMark lets all threads run until one of them sends the mark signal, and returns that thread.
func (c child) runToMark() (int, error) {
	threads, err := c.threads()
	if err != nil {
		return 0, err
	}
	for _, tid := range threads {
		if err := proceed(tid, 0); err != nil {
			return 0, err
		}
	}
	for {
		var status unix.WaitStatus
		tid, err := c.wait(-1, &status)
		switch {
		case err != nil:
			return 0, err
		case !status.Stopped() && tid == c.pid:
			return 0, errors.New("the child process exited before it had marked the expected number of batches")
		case !status.Stopped():
			continue
		}
		signal := status.StopSignal()
		switch signal {
		case mark:
			return tid, nil
		case unix.SIGTRAP, unix.SIGSTOP: // a thread was created, or has just started
			signal = 0
		}
		if err := proceed(tid, signal); err != nil {
			return 0, err
		}
	}
}

// `proceed` resumes a thread and delivers `signal`, which may be 0. It is not an error if the thread is gone, or has not stopped
// yet and will be waited for.
func proceed(tid int, signal unix.Signal) error {
	if err := unix.PtraceCont(tid, int(signal)); !errors.Is(err, unix.ESRCH) {
		return err
	}
	return nil
}

// threads returns the ids of the child's threads.
func (c child) threads() (tids []int, err error) {
	tasks, err := os.ReadDir("/proc/" + strconv.Itoa(c.pid) + "/task")
	for _, task := range tasks {
		if tid, err := strconv.Atoi(task.Name()); err == nil {
			tids = append(tids, tid)
		}
	}
	return tids, err
}

// freezeOthers stops all threads except `but`, so that the runtime's monitor thread cannot preempt `but`. The other threads are
// idle anyway, because GOMAXPROCS lets only `but` run Go code. The threads are stopped while they wait in the kernel, so they hold
// no lock.
func (c child) freezeOthers(but int) error {
	threads, err := c.threads()
	if err != nil {
		return err
	}
	for _, tid := range threads {
		for frozen := tid == but; !frozen; {
			if frozen, err = c.freeze(tid); err != nil {
				return fmt.Errorf("stop a thread: %w", err)
			}
		}
	}
	return nil
}

// `freeze` stops a thread. If the thread was not waiting, it keeps running and `freeze` returns false.
func (c child) freeze(tid int) (frozen bool, err error) {
	var status unix.WaitStatus
	if err := unix.Tgkill(c.pid, tid, unix.SIGSTOP); errors.Is(err, unix.ESRCH) {
		return true, nil // it has ended
	} else if err != nil {
		return false, err
	}
	if _, err := c.wait(tid, &status); err != nil || !status.Stopped() {
		return true, err
	}
	var regs unix.PtraceRegs
	if err := unix.PtraceGetRegs(tid, &regs); err != nil {
		return false, err
	}
	if int64(regs.Orig_rax) >= 0 { // the system call it is in
		return true, nil
	}
	return false, proceed(tid, 0)
}
