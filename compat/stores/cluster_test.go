//go:build full

package stores

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/await"
)

// root is where the stores were written. Specifications of jobs name it, so they are opened there.
const root = "/tmp/holdfast-compat"

// hosts are the addresses that the nodes had: a cluster keeps them. Nothing else on the machine should use them.
var hosts = []string{"127.77.0.1", "127.77.0.2", "127.77.0.3"}

// broker is the Kafka that was away.
const broker = "127.77.0.4:9092"

// cluster runs the nodes of this build on the data directories of a release.
type cluster struct {
	env []string
	// holdfast is the command line, and dir the directory of the nodes.
	holdfast, dir string

	mu sync.Mutex
	// fields are those of all JSON that was read, by command.
	fields map[string]bool
}

// open unpacks a store and starts its nodes, as somebody does who has put the new programs in the place of the old.
func open(t *testing.T, store string, env ...string) *cluster {
	t.Helper()
	unpack(t, store)
	return startUnpacked(t, env...)
}

func unpack(t *testing.T, store string) {
	t.Helper()
	claim(t)
	if out, err := exec.Command("tar", "-xf", store, "-C", root).CombinedOutput(); err != nil {
		t.Fatalf("unpack %s: %v\n%s", store, err, out)
	}
}

func startUnpacked(t *testing.T, env ...string) *cluster {
	t.Helper()
	return start(t, filepath.Dir(check.Program(t, "holdfast")), root, append(env, fixedAddresses, "HOLDFAST_DEBUG_NO_FSYNC=true")...)
}

// patient keeps a busy machine from ending the attempts of jobs.
const patient = "HOLDFAST_SESSION_TIMEOUT=15 s"

// fixedAddresses is the variable that names the nodes of a store.
var fixedAddresses = "HOLDFAST_ADDRESS=" + strings.Join(hosts, ":7070,") + ":7070"

// claim makes sure that the addresses of the stores are free, and empties their directory.
func claim(t *testing.T) {
	t.Helper()
	lock(t)
	for _, address := range []string{
		hosts[0] + ":7070", hosts[0] + ":7080", hosts[1] + ":7070", hosts[1] + ":7080", hosts[2] + ":7070", hosts[2] + ":7080", broker,
	} {
		// A node that the last test has killed may still be closing its sockets.
		await.Until(t, await.Patience(), "the address "+address+", at which the stores were written, to be free", func() bool {
			l, err := net.Listen("tcp", address)
			return err == nil && l.Close() == nil
		})
	}
	if err := os.RemoveAll(root); err != nil {
		t.Fatal(err)
	}
	if err := os.MkdirAll(filepath.Join(root, "cluster", "logs"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(root) })
}

// start runs the nodes of the programs in bin, on the directory "cluster" below home.
func start(t *testing.T, bin, home string, env ...string) *cluster {
	t.Helper()
	c := &cluster{fields: map[string]bool{}, holdfast: bin + "/holdfast", dir: home + "/cluster", env: append(os.Environ(),
		"HOME="+home, "XDG_CONFIG_HOME="+home, "HOLDFASTD="+bin+"/holdfastd",
		// For the nodes, which inherit them.
		"HOLDFAST_STORAGE_ALLOWED_ROOTS=file://"+home+"/files", patient, "HOLDFAST_HEARTBEAT_INTERVAL=500 ms",
	)}
	c.env = append(c.env, env...)
	t.Cleanup(func() {
		if t.Failed() {
			logs, _ := filepath.Glob(c.dir + "/logs/*.log")
			for _, log := range logs {
				text, _ := os.ReadFile(log)
				t.Logf("%s:\n%s", log, text[max(0, len(text)-3000):])
			}
		}
		stop := exec.Command(c.holdfast, "cluster", "stop", "--hard", "--dir", c.dir)
		stop.Env = c.env
		if out, err := stop.CombinedOutput(); err != nil {
			t.Errorf("the nodes do not stop: %v\n%s", err, out)
		}
	})
	c.json(t, nil, "cluster", "start", "--dir", c.dir)
	return c
}

// lock waits for another checkout that is at it.
func lock(t *testing.T) {
	t.Helper()
	file, err := os.OpenFile(root+".lock", os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	// The stores have fixed addresses, so a test in another checkout may hold the lock for its whole run.
	for end := time.Now().Add(10 * time.Minute); ; time.Sleep(100 * time.Millisecond) {
		err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err == nil {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("another test has the stores open: %v", err)
		}
	}
}

// poll waits for a condition that takes a process to check. It pauses between two checks, which would otherwise occupy a core.
func poll(t *testing.T, what string, ok func() bool, instead ...func() string) {
	t.Helper()
	await.Until(t, 2*await.Patience(), what, func() bool {
		if ok() {
			return true
		}
		time.Sleep(150 * time.Millisecond) // frequent polls would take the processor from the nodes
		return false
	}, instead...)
}

// run is the output of a command of holdfast.
func (c *cluster) run(t *testing.T, args ...string) string {
	t.Helper()
	return check.Run(t, c.env, c.holdfast, args...)
}

// json reads the output of a command with -o json into v, which may be nil, and notes which fields it has.
func (c *cluster) json(t *testing.T, v any, args ...string) string {
	t.Helper()
	out := c.run(t, append(args, "-o", "json")...)
	verb := args[:1]
	if len(args) > 1 && strings.Contains(" cluster state sink snapshot context config ", " "+args[0]+" ") {
		verb = args[:2]
	}
	for lines := json.NewDecoder(strings.NewReader(out)); lines.More(); {
		var value any
		if err := lines.Decode(&value); err != nil {
			t.Fatalf("holdfast %s: %v\n%s", strings.Join(args, " "), err, out)
		}
		c.mu.Lock()
		c.note("holdfast "+strings.Join(verb, " ")+": ", value)
		c.mu.Unlock()
	}
	if v != nil {
		if err := json.Unmarshal([]byte(out), v); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

// note takes down the fields of a value, as in "holdfast list: jobs[].name string".
func (c *cluster) note(path string, value any) {
	switch value := value.(type) {
	case map[string]any:
		for name, field := range value {
			c.note(strings.TrimSuffix(path, " ")+dot(path)+name, field)
		}
	case []any:
		for _, element := range value {
			c.note(path+"[]", element)
		}
	case nil:
	default:
		c.fields[fmt.Sprintf("%s %T", path, value)] = true
	}
}

func dot(path string) string {
	if strings.HasSuffix(path, ": ") {
		return " "
	}
	return "."
}
