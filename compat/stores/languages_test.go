//go:build full

package stores

import (
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

// language is one in which compat/programs has its programs. A job in a store has the language's name.
type language struct {
	name string
	// The stored job uses the state backend `backend`. The job that starts from its savepoint uses the backend `other`.
	backend, other string
}

var languages = []language{
	{"go", "filesystem", "memory"}, {"python", "rocksdb", "filesystem"}, {"typescript", "memory", "rocksdb"}, {"java", "filesystem", "rocksdb"},
}

// names returns those of the languages, and so of the jobs that ran when a release was killed.
func names() (all []string) {
	for _, l := range languages {
		all = append(all, l.name)
	}
	return all
}

// stopped returns the name of a second job of the same program, which the release stopped with a savepoint.
func (l language) stopped() string { return l.name + "_stopped" }

// schemas returns the names of both jobs of each language. Each job has a schema of that name in the database.
func schemas() (all []string) {
	for _, l := range languages {
		all = append(all, l.name, l.stopped())
	}
	return all
}

// stopWithSavepoints stops the second job of each language.
func (c *cluster) stopWithSavepoints(t *testing.T) {
	t.Helper()
	for _, l := range languages {
		c.run(t, "stop", l.stopped(), "--savepoint-path", "file://"+root+"/files/savepoint-"+l.name)
	}
}

// fromSavepoint returns the variables that submit a program again, from the language's savepoint and at twice the parallelism.
func (l language) fromSavepoint(t *testing.T) []string {
	t.Helper()
	path := one(t, root+"/files/savepoint-"+l.name+"/savepoint-*")
	return []string{"HOLDFAST_EXECUTION_STATE_RECOVERY_PATH=file://" + path, "HOLDFAST_PARALLELISM=2", "HOLDFAST_SUBMISSION_ID=restored"}
}

// compiling keeps two tests from compiling the programs of one language at once.
var compiling = map[string]*sync.Mutex{"typescript": {}, "java": {}}

// program returns the command that starts a program with the client of a checkout. It compiles the program if necessary.
func (l language) program(t *testing.T, checkout, name string) []string {
	t.Helper()
	if mu := compiling[l.name]; mu != nil {
		mu.Lock()
		defer mu.Unlock()
		check.Run(t, nil, "make", "-s", "-C", filepath.Join(check.Root(), "compat", "programs"), "CHECKOUT="+checkout, l.name)
	}
	switch dir := checkout + "/build/compat/" + l.name; l.name {
	case "go":
		return []string{checkout + "/bin/compat-program", name}
	case "python":
		return pythonProgram(checkout, name+".py")
	case "typescript":
		return []string{"node", dir + "/" + name + ".js"}
	default:
		class := strings.ToUpper(name[:1]) + name[1:]
		if checkout == check.Root() {
			return []string{checkout + "/clients/java/scripts/java.sh", dir, class}
		}
		path := dir + ":" + checkout + "/build/java/classes:" + check.List(t, checkout+"/build/java/classpath")[0]
		return []string{"java", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", path, class}
	}
}

// pythonProgram returns the command that starts a program of compat/programs/python with the client of a checkout.
func pythonProgram(checkout, name string, args ...string) []string {
	python := filepath.Join(check.Root(), "build", "venv-python", "bin", "python")
	program := filepath.Join(check.Root(), "compat", "programs", "python", name)
	return append([]string{"env", "PYTHONPATH=" + checkout + "/clients/python", python, program}, args...)
}

// thisCheckout returns the checkout of the build that is tested.
func thisCheckout(t *testing.T) string {
	t.Helper()
	return filepath.Dir(filepath.Dir(check.Program(t, "holdfast")))
}
