package cause

import (
	"cmp"
	"strings"
)

// headlines says what a kind means. A reader who may not see the detail of a cause gets only its headline.
var headlines = map[Kind]string{
	Waiting:      "the job is catching up",
	Unanswered:   "the database has not computed its part of the query",
	Outdated:     "the plan no longer fits the database",
	LostRows:     "the table does not have the rows that Holdfast last wrote",
	Changed:      "something else has changed a table of the results",
	FailingQuery: "the query fails on the current input",
	Rejected:     "the target rejects the result",
	Suspended:    "an error has suspended the job",
	Refused:      "the query cannot be planned",
	Manual:       "only a new submission can repair the results",
	Ended:        "the job does not maintain the results",
}

var usualRemedies = map[Kind]string{
	FailingQuery: "correct or delete the rows on which the query fails",
	Locked:       "end that transaction",
}

// String returns the cause and its remedy in one line, or "" if there is no cause.
func (c Cause) String() string {
	return strings.TrimSuffix(c.Fact()+"; "+Storable(cmp.Or(c.Remedy, usualRemedies[c.Kind])), "; ")
}

// For is like String, and also names the cause's view unless that is `subject`.
func (c Cause) For(subject string) string {
	if c.View == "" || c.View == subject {
		return c.String()
	}
	return "the view " + Storable(c.View) + ": " + c.String()
}

// Fact returns the cause without its remedy.
func (c Cause) Fact() string {
	switch c.Kind {
	case Locked:
		return Storable(c.lockHolder() + " has locked " + cmp.Or(c.Table, "a table of the results") + " or some of its rows")
	case Follows:
		return Storable("it reads the view " + c.Table + ", which is not current")
	case Reading:
		return c.detailAfter("the table " + c.Table + " is read again")
	case Outdated:
		return c.detailAfter(headlines[c.Kind])
	case FailingQuery:
		return c.detailAfter(headlines[c.Kind]) + Storable(c.row())
	}
	return Storable(cmp.Or(c.Detail, headlines[c.Kind], string(c.Kind)))
}

// And adds the reason why a cause cannot be repaired, if there is one, unless the text has its remedy already.
func (c Cause) And(obstacle Cause) Cause {
	if !obstacle.IsSet() || obstacle.Remedy != "" && strings.Contains(c.Detail, obstacle.Remedy) {
		return c
	}
	obstacle.Detail = c.Fact() + "; " + obstacle.Fact()
	return obstacle
}

// Public returns the cause without the parts that may quote a value.
func (c Cause) Public() Cause {
	c.Key = ""
	c.Detail = ""
	return c
}

// Withheld is like Public, and says why the parts are left out. The detail of a limit quotes no row, and stays.
func (c Cause) Withheld(because string) Cause {
	shown := c.Public()
	if c.IsLimit {
		shown.Detail = c.Detail
	}
	if shown != c {
		shown.Remedy = strings.TrimPrefix(cmp.Or(c.Remedy, usualRemedies[c.Kind])+"; the details are left out, because "+because, "; ")
	}
	return shown
}

func (c Cause) detailAfter(headline string) string {
	if c.Detail == "" {
		return Storable(headline)
	}
	return Storable(headline + ": " + c.Detail)
}

func (c Cause) lockHolder() string {
	if c.Process == "" {
		return "another session"
	}
	return "the server's process " + c.Process
}

func (c Cause) row() string {
	switch {
	case c.Key != "" && c.Table != "":
		return ", for the row " + c.Key + " of " + c.Table
	case c.Key != "":
		return ", for the row " + c.Key
	case c.Table != "":
		return ", for a row of " + c.Table
	}
	return ""
}
