package state

import (
	"strconv"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// timerView is what an entry has in place of a value where its state has timers.
type timerView struct {
	// Time is left out where no calendar has it, as that of the end of time.
	Time   string `json:"time,omitempty"`
	TimeMs int64  `json:"time_ms"`
	Name   string `json:"name,omitempty"`
}

// viewTimer takes the key of a timer apart, and returns the entry with the key that it is for. nil: it is no timer.
func viewTimer(d *holdfastv1.StateDescriptor, e *holdfastv1.StateEntry) (*timerView, *holdfastv1.StateEntry) {
	t, ok := keyedstate.SplitTimer(e.GetKey())
	if !ok || d.GetKind() != holdfastv1.StateKind_STATE_KIND_TIMERS {
		return nil, e
	}
	v := &timerView{TimeMs: t.TimeMs, Name: string(t.Name)}
	if at := time.UnixMilli(t.TimeMs).UTC(); at.Year() >= 0 && at.Year() <= 9999 {
		v.Time = at.Format("2006-01-02T15:04:05.000Z")
	}
	return v, &holdfastv1.StateEntry{Key: t.Key, Found: true, KeyGroup: e.GetKeyGroup()}
}

// columns are those of a timer in a table.
func (e entryView) columns() []any { return []any{e.at(), e.keyText(), values.Text(e.Name)} }

func (v *timerView) at() string {
	if v.Time == "" {
		return strconv.FormatInt(v.TimeMs, 10)
	}
	return v.Time
}

// String returns the timer without its key.
func (v *timerView) String() string { return strings.TrimSpace(v.at() + " " + values.Text(v.Name)) }

// shellWord returns the name of a state as a shell takes it: those of timers begin with $.
func shellWord(name string) string {
	if strings.HasPrefix(name, "$") {
		return "'" + name + "'"
	}
	return name
}
