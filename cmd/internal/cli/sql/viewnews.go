package sql

import (
	"maps"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/sql/bind"
	"github.com/holdfast-io/holdfast/internal/sql/cause"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// stamped puts the local time before a line.
func stamped(at time.Time, line string) string { return at.Format(time.TimeOnly) + " " + line }

// viewNews remembers what has been printed about the modes of views, and about the tables that are read again.
type viewNews struct {
	modes map[string]string
	// `readings` has the time of the last reading of each table.
	readings map[string]int64
}

// update returns a line with its time for each change. An incremental view is not mentioned until it has had another mode.
func (n *viewNews) update(results *holdfastv1.ResultStatus, now time.Time) (lines []string) {
	if n.modes == nil {
		n.modes = map[string]string{}
		n.readings = map[string]int64{}
	}
	listed := map[string]bool{}
	for _, v := range results.GetViews() {
		listed[v.Name] = true
		if was := n.modes[v.Name]; v.Mode != "" && v.Mode != was && (was != "" || v.Mode != bind.Incremental) {
			lines = append(lines, stamped(now, strings.TrimSuffix(v.Name+" is now "+v.Mode+": "+v.ModeReason, ": ")))
		}
		if v.Mode != "" {
			n.modes[v.Name] = v.Mode
		}
	}
	if len(listed) > 0 { // otherwise the views may only be unknown
		maps.DeleteFunc(n.modes, func(name, _ string) bool { return !listed[name] })
	}
	for _, r := range results.GetReadings() {
		if r.TimeMs > n.readings[r.Table] {
			n.readings[r.Table] = r.TimeMs
			lines = append(lines, stamped(time.UnixMilli(r.TimeMs), cause.FromProto(r).String()))
		}
	}
	return lines
}
