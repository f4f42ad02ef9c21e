package sqljob

import (
	"cmp"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	"github.com/holdfast-io/holdfast/internal/sql/plan"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// formsKey names the release in whose forms a new job reads and writes topics and files (rule Q103). The plan records the choice. The
// setting itself is not stored, because a node of release 0.5.0 would refuse to run the job.
const formsKey = "sql.forms"

// The values of formsKey.
const (
	forms040 = "0.4.0"
	forms050 = "0.5.0"
)

// formsChoice has all that decides the forms of a new plan, in the order of precedence. Each field is a value of formsKey, or empty.
type formsChoice struct {
	// `asked` comes from --set or SET.
	asked string
	// `kept` comes from the job that is continued or rebuilt, or from its savepoint.
	kept string
	// `node` comes from the node's configuration.
	node string
	// `ended` comes from the last job of the same name, even if that has left no state.
	ended string
}

// apply gives a request the chosen forms.
func (c formsChoice) apply(r plan.Request) plan.Request {
	r.FormerEdition = cmp.Or(c.asked, c.kept, c.node, c.ended) == forms040
	r.FormerInference = r.FormerEdition && cmp.Or(c.asked, c.node) == forms040
	return r
}

// ask reads the setting of a script. It refuses other forms than those of the plan `continued`, which may be nil. `restart` is the flag
// that starts without state.
func (c *formsChoice) ask(text string, overrides map[string]string, continued *stored, restart string) error {
	asked, given := overrides[formsKey]
	if !given {
		asked, given = bind.Setting(text, formsKey)
	}
	c.asked = asked
	c.kept = cmp.Or(continued.forms(), c.kept)
	switch has := continued.forms(); {
	case !given:
		return nil
	case asked != forms040 && asked != forms050:
		return fmt.Errorf("%s must be %s or %s, got %.40q", formsKey, forms040, forms050, asked)
	case has != "" && has != asked:
		return fmt.Errorf("%s is %s, but the job has the forms of %s, and would mix both; remove the setting, or empty the job's targets and use %s",
			formsKey, asked, has, restart)
	}
	return nil
}

// forms returns the value of formsKey for a plan, or "" if the plan is nil or has neither topics nor files.
func (s *stored) forms() string {
	switch {
	case s.hasFormerEdition():
		return forms040
	case s.has(hasForms):
		return forms050
	}
	return ""
}

// hasFormerEdition reports whether a plan, which may be nil, has a topic or files with the defaults of release 0.4.0.
func (s *stored) hasFormerEdition() bool {
	return s.has(func(o *planv1.Operator) bool { return hasForms(o) && connectorOf(o).GetEdition() == 0 })
}

func hasForms(o *planv1.Operator) bool {
	name := connectorOf(o).GetName()
	return name == logical.Kafka || name == logical.Filesystem
}
