package plan

import (
	"fmt"
	"runtime/debug"

	"github.com/holdfast-io/holdfast/internal/sql/logical"
)

// contain turns a panic into an error, if it is deferred. Scripts are planned, and their constants are evaluated, in the process of a
// node, which one script must not end.
func contain(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("the script has hit a bug in Holdfast; please report it with this message: %v\n%s", r, debug.Stack())
	}
}

// misplaced describes the bug that an operation reaches a pass before which it cannot exist, or should be gone.
func misplaced(n *logical.Node) string {
	return fmt.Sprintf("the planner does not expect a %T here", n.Op)
}
