package jobspec

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// CheckDays returns an error if windows of days or months name no time zone, while their input's local times are read in another zone
// than UTC. A date, which counts as midnight, would then fall into the day before.
func CheckDays(s *holdfastv1.JobSpec) error {
	zones := map[string]string{}
	for _, o := range s.Operators {
		zone := ""
		if p := o.GetSource().GetProperties(); p["event-time"] != "" {
			zone = p["time-zone"]
		}
		for _, in := range o.Inputs {
			if !in.Table {
				zone = cmp.Or(zone, zones[in.OperatorUid])
			}
		}
		if w := o.GetDefinition().GetWindows(); hasWholeDays(w) {
			if w.TimeZone == "" && !slices.Contains([]string{"", "UTC", "GMT"}, strings.TrimPrefix(zone, "Etc/")) {
				return fmt.Errorf("the days of the input of %q begin at midnight in %s, but its windows begin at midnight in UTC, so a record would "+
					"count for another day than its own. Give the windows the time zone %[2]s, or Etc/UTC if you want the days of UTC", o.Uid, zone)
			}
			zone = w.TimeZone
		}
		zones[o.Uid] = zone
	}
	return nil
}

// hasWholeDays reports whether w, which may be nil, describes windows of event time that begin and end at midnight.
func hasWholeDays(w *holdfastv1.WindowDefinition) bool {
	const day = 24 * 60 * 60 * 1000
	days := w.GetSizeMs() > 0 && w.GetSizeMs()%day == 0 && w.GetSlideMs()%day == 0
	return (days || w.GetMonths() > 0) && w.GetOffsetMs()%day == 0 && !w.GetProcessingTime()
}

// ShiftedResults returns a warning for each outer interval join whose results reach an event-time window. An unmatched value may
// land in a later window than the user expects. An SQL query would use the value's own timestamp, but the join learns that the
// value is unmatched only at the end of the interval.
func ShiftedResults(s *holdfastv1.JobSpec) (warnings []string) {
	joinBefore := map[string]*holdfastv1.Operator{}
	for _, o := range s.Operators {
		d := o.GetDefinition()
		if d.GetKind() == holdfastv1.OperatorKind_OPERATOR_KIND_INTERVAL_JOIN && UnmatchedDelayMs(d) > 0 {
			joinBefore[o.Uid] = o
			continue
		}
		i := slices.IndexFunc(o.Inputs, func(in *holdfastv1.OperatorInput) bool { return joinBefore[in.OperatorUid] != nil })
		if i < 0 {
			continue
		}
		join := joinBefore[o.Inputs[i].OperatorUid]
		if w := d.GetWindows(); w == nil {
			joinBefore[o.Uid] = join
		} else if w.Count == 0 && !w.ProcessingTime {
			warnings = append(warnings, fmt.Sprintf("the windows of %q count a value that has no match in the join %q at the end of its interval, %s after "+
				"its own time, and a pair at the later of its two times. To group by the left value's own time, put its period into the key of the "+
				"windows, and add up the rows of each period", o.Uid, join.Uid, time.Duration(UnmatchedDelayMs(join.Definition))*time.Millisecond))
		}
	}
	return warnings
}

// UnmatchedDelayMs returns how long after its own time an interval join emits a value without a partner, at most.
func UnmatchedDelayMs(d *holdfastv1.OperatorDefinition) (delay int64) {
	if d.GetLeftOuter() {
		delay = max(delay, d.UpperMs)
	}
	if d.GetRightOuter() {
		delay = max(delay, -d.LowerMs)
	}
	return delay
}
