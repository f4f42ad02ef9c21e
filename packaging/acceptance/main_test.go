package acceptance

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	source = "../.."
	// gateway is the address of the tests on the bridge of the pods. Kafka and the name server are there.
	gateway, bridge = "10.88.0.1", "pods"
	// patience is for a machine that is busy with other things.
	patience = 4 * time.Minute
)

var packages, debian = os.Getenv("HOLDFAST_TEST_PACKAGES"), os.Getenv("HOLDFAST_TEST_DEBIAN")

// shared is a directory for what several tests use.
var shared string

func TestMain(m *testing.M) {
	if len(os.Args) == 3 && os.Args[1] == enterCommand {
		fmt.Fprintln(os.Stderr, "enter:", enter(os.Args[2]))
		os.Exit(127)
	}
	if err := isolate(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	code := m.Run()
	endServers()
	os.RemoveAll(shared)
	os.Exit(code)
}

// isolate sets up the namespaces of run.sh. The tests use the default ports of everything, so they run nowhere else.
func isolate() (err error) {
	links, _ := net.Interfaces()
	for _, l := range links {
		if l.Flags&net.FlagUp != 0 {
			packages = ""
		}
	}
	if packages == "" || os.Getppid() != 1 {
		return errors.New("these tests need namespaces of their own: run `make test-packages`")
	}
	if shared, err = os.MkdirTemp("", "holdfast-acceptance-"); err != nil {
		return err
	}
	_, err = try("sh", "-ec", fmt.Sprintf(`mount -t tmpfs tmpfs /run; ip link set lo up
		ip link add %[1]s address 02:00:00:00:00:01 type bridge; ip address add %[2]s/16 dev %[1]s; ip link set %[1]s up`, bridge, gateway))
	return err
}

// output runs a command and returns its standard output. An error has all that it printed.
func output(cmd *exec.Cmd, name string) (string, error) {
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil {
		return stdout.String(), fmt.Errorf("%s: %w\n%s%s", name, err, stdout.Bytes(), stderr.Bytes())
	}
	return stdout.String(), nil
}

func try(args ...string) (string, error) {
	return output(exec.Command(args[0], args[1:]...), strings.Join(args, " "))
}

func run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := try(args...)
	check(t, err)
	return out
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func contains(t *testing.T, text string, wanted ...string) {
	t.Helper()
	for _, want := range wanted {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in:\n%s", want, text)
		}
	}
}

// poll asks until there is no error, and returns the last one if that takes too long.
func poll(ask func() error) (err error) {
	for deadline := time.Now().Add(patience); time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		if err = ask(); err == nil {
			break
		}
	}
	return err
}

func until(t *testing.T, what string, ask func() error) {
	t.Helper()
	if err := poll(ask); err != nil {
		t.Fatalf("waited for %s: %v", what, err)
	}
}

// result returns the one file of `make packages` that matches a pattern.
func result(t *testing.T, pattern string) string {
	t.Helper()
	found, _ := filepath.Glob(filepath.Join(packages, pattern))
	if len(found) != 1 {
		t.Fatalf("%s has %q, want one %s", packages, found, pattern)
	}
	return found[0]
}

// tail returns the end of a log.
func tail(path string) string {
	text, _ := os.ReadFile(path)
	lines := strings.Split(string(text), "\n")
	return "==> " + filepath.Base(path) + "\n" + strings.Join(lines[max(0, len(lines)-25):], "\n")
}

// logDirectory is for files whose ends are shown if the test fails.
func logDirectory(t *testing.T) string {
	dir := t.TempDir()
	t.Cleanup(func() {
		if logs, _ := filepath.Glob(filepath.Join(dir, "*.log")); t.Failed() {
			for _, path := range logs {
				t.Log(tail(path))
			}
		}
	})
	return dir
}
