package chain

import (
	"os"
	"strings"
)

// noShortcutsVariable names the switch for tests. Jobs whose names contain its value take no speed shortcuts, so that tests can compare
// the shortcuts with the plain rules.
const noShortcutsVariable = "HOLDFAST_TEST_NO_SHORTCUTS"

func takesShortcuts(jobName string) bool {
	mark := os.Getenv(noShortcutsVariable)
	return mark == "" || !strings.Contains(jobName, mark)
}

// TakesShortcuts reports whether the operator may use paths that exist only for speed.
func (op *Operator) TakesShortcuts() bool { return takesShortcuts(op.jobName) }
