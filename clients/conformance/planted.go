package conformance

import (
	"strings"
	"testing"
)

// Caught runs a scenario for the language with a bug. It must fail, and name a rule.
func (l Language) Caught(t *testing.T, bug, scenario string, run func(testing.TB, Language)) {
	t.Helper()
	wrong, err := l.withBug(bug)
	if err != nil {
		t.Fatal(err)
	}
	said, ok := Try(t, func(t testing.TB) { run(t, wrong) })
	verdict := said[strings.LastIndex(said, "\n")+1:]
	if ok || !strings.HasPrefix(verdict, "rule ") {
		t.Fatalf("not caught by %q, which said: %s", scenario, said)
	}
	t.Log("caught: ", verdict)
}
