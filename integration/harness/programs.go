package harness

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// NextBuild is the program that stands for the release after this one: see
// integration/planted/README.md.
const NextBuild = "holdfastd-next"

// ReleasedBuild is the holdfastd of the first release.
const ReleasedBuild = "holdfastd-released"

// CustomBuild is a holdfastd with a state backend of its own: the example of one.
const CustomBuild = "holdfastd-bolt"

// LedgerBuild is a holdfastd with a connector of its own.
const LedgerBuild = "holdfastd-ledger"

// CrashBuild is a holdfastd with crash points: see internal/crashpoint.
const CrashBuild = "holdfastd-crashpoints"

// ChaosOperator is the operator of the chaos: it counts a topic into another one.
const ChaosOperator = "holdfast-chaos-operator"

// CrashOperator is ChaosOperator with crash points, for which the whole engine is compiled again.
const CrashOperator = "holdfast-chaos-operator-crashpoints"

// TimeOperator has the programs of integration/eventtime.
const TimeOperator = "holdfast-time-operator"

// SourcesOperator counts the rows of files, or of a source with a cursor.
const SourcesOperator = "holdfast-sources-operator"

// ConnectorsOperator writes Avro records to PostgreSQL and to Parquet files.
const ConnectorsOperator = "holdfast-connectors-operator"

// PaymentsOperator has the two programs in Go of a job of three.
const PaymentsOperator = "holdfast-payments-operator"

// Interpreter runs the jobs of integration/generated with the Go client.
const Interpreter = "holdfast-interpreter"

// program is how a program that scenarios start is built. What is not shipped is
// never in HOLDFAST_TEST_BIN.
type program struct {
	pkg, tags string
	// patch, of integration/planted/, is in the program beside the bug that is planted.
	patch     string
	unshipped bool
}

var programs = map[string]program{
	"holdfastd":                   {pkg: "./cmd/holdfastd"},
	CrashBuild:                    {pkg: "./cmd/holdfastd", tags: "crashpoints", unshipped: true},
	ChaosOperator:                 {pkg: "./integration/chaos/operator", unshipped: true},
	CrashOperator:                 {pkg: "./integration/chaos/operator", tags: "crashpoints", unshipped: true},
	TimeOperator:                  {pkg: "./integration/eventtime/operator", unshipped: true},
	PaymentsOperator:              {pkg: "./integration/e2e/payments", unshipped: true},
	ConnectorsOperator:            {pkg: "./integration/e2e/connectors/job", unshipped: true},
	SourcesOperator:               {pkg: "./integration/e2e/sources", unshipped: true},
	Interpreter:                   {pkg: "./integration/generated/interpreters/go", unshipped: true},
	NextBuild:                     {pkg: "./cmd/holdfastd", patch: "next-release"},
	CustomBuild:                   {pkg: "./stateserver/backend/example/holdfastd-bolt", unshipped: true},
	LedgerBuild:                   {pkg: "./integration/e2e/connectors/holdfastd-ledger", unshipped: true},
	"holdfast":                    {pkg: "./cmd/holdfast"},
	"holdfast-example-checkpoint": {pkg: "./clients/go/examples/checkpoint"},
	"holdfast-example-backend":    {pkg: "./examples/serve-state", unshipped: true},
	"holdfast-example-payments":   {pkg: "./clients/go/examples/payments", unshipped: true},
}

var built struct {
	sync.Mutex
	dir string
}

// Binary returns the path of a program: in HOLDFAST_TEST_BIN, or else built once for
// this test run.
func Binary(t testing.TB, name string) string {
	t.Helper()
	if dir := os.Getenv(EnvBin); dir != "" && os.Getenv(envPlanted) == "" && !programs[name].unshipped {
		path := filepath.Join(dir, name)
		if _, err := os.Stat(path); err != nil {
			t.Fatalf("%s is not in %s: run `make build`: %v", name, EnvBin, err)
		}
		return path
	}
	built.Lock()
	defer built.Unlock()
	path := filepath.Join(buildDir(t), name)
	lock, err := os.Create(path + ".lock")
	require.NoError(t, err)
	defer lock.Close()
	require.NoError(t, syscall.Flock(int(lock.Fd()), syscall.LOCK_EX))
	if _, err := os.Stat(path); err == nil {
		return path
	}
	args := []string{"build", "-ldflags=-s -w", "-tags", programs[name].tags, "-o", path}
	if patch := programs[name].patch; patch != "" {
		args = append(args, "-overlay", overlay(t, path+".src", patch))
	}
	cmd := exec.Command("go", append(args, programs[name].pkg)...)
	cmd.Dir = ModuleRoot(t)
	cmd.Env = append(cmd.Environ(), "GOGC=off", "GOMEMLIMIT=3GiB") // compiles faster, as in the Makefile
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", name, err, out)
	}
	return path
}

// envBuilt names a directory in which the test processes of one run of scripts/suite share the programs that they build.
const envBuilt = "HOLDFAST_TEST_BUILT"

// buildDir returns the directory for the programs that tests build. The caller holds the lock of `built`.
func buildDir(t testing.TB) string {
	t.Helper()
	if shared := os.Getenv(envBuilt); shared != "" {
		return shared
	}
	if built.dir == "" {
		dir, err := os.MkdirTemp("", "holdfast-bin-")
		require.NoError(t, err)
		built.dir = dir
	}
	return built.dir
}

// envPlanted names the planted bug that the tests and what they build have, see
// scripts/planted.sh.
const envPlanted = "HOLDFAST_TEST_PLANTED"

// overlay applies a patch of integration/planted/, and the bug that is planted, to copies in dir.
func overlay(t testing.TB, dir, patch string) string {
	t.Helper()
	args := []string{dir, patch}
	if bug := os.Getenv(envPlanted); bug != "" {
		args = append(args, bug)
	}
	cmd := exec.Command(filepath.Join(ModuleRoot(t), "scripts", "overlay.sh"), args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("the patch %s: %v\n%s", patch, err, &stderr)
	}
	return strings.TrimSpace(string(out))
}

func removeBuilt() {
	built.Lock()
	defer built.Unlock()
	if built.dir != "" {
		_ = os.RemoveAll(built.dir) // a leftover in the temporary directory at worst
	}
}

// ModuleRoot returns the nearest directory above with a go.mod.
func ModuleRoot(t testing.TB) string {
	t.Helper()
	dir, err := os.Getwd()
	require.NoError(t, err)
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		up := filepath.Dir(dir)
		if up == dir {
			t.Fatal("no go.mod above the test")
		}
		dir = up
	}
}
