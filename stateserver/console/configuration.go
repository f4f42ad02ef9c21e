package console

import (
	"fmt"
	"maps"
	"math"
	"slices"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func configurationPage(j *job, p *page) error {
	spec := j.GetSpec()
	failedRecords := "fail the attempt"
	if a := spec.GetRecordErrorAction(); a != holdfastv1.RecordErrorAction_RECORD_ERROR_ACTION_UNSPECIFIED {
		failedRecords = lowerWord(a, "RECORD_ERROR_ACTION_")
	}
	p.add(block{Title: "Execution", Facts: []fact{
		{"State backend", text(plain(spec.GetStateBackend().GetName()))}, {"Records that fail", text(failedRecords)},
		{"Release", code(j.GetSummary().GetRelease())}, {"Locked", yesNo(j.GetLocked())}, {"Restart strategy", restartStrategy(spec.GetRestartStrategy())},
	}}, j.operatorTable(spec.GetOperators()).card())
	properties := newTable("Properties of sources and sinks", "", "Operator", "*Property", "*Value")
	for _, o := range spec.GetOperators() {
		for _, all := range []map[string]string{o.GetSource().GetProperties(), o.GetSink().GetProperties()} {
			for _, name := range slices.Sorted(maps.Keys(all)) {
				properties.add(text(plain(o.GetUid())), code(name), code(all[name]))
			}
		}
	}
	generations := newTable("Generations", "", "Generation", "Status", "*Release", "Began", "Ended", "#Without output", "*Difference")
	for _, g := range slices.Backward(j.GetGenerations()) {
		began, gap := text(moment(g.GetBeganMs())), text("")
		if g.GetWithoutOutputMs() > 0 {
			gap = text(span(g.GetWithoutOutputMs()))
		}
		generations.add(cell{Text: count(g.GetNumber()), Path: jobPath(g.GetJobId())}, badge(word(g.GetStatus(), "GENERATION_STATUS_")), code(g.GetRelease()),
			began, text(moment(g.GetEndedMs())), gap, text(lines(g.GetDifference())).noted(lines(g.GetReason().GetMessage())))
	}
	for _, t := range []*table{properties, generations} {
		if len(t.Rows) > 0 {
			p.add(t.compact().card())
		}
	}
	return nil
}

func restartStrategy(r *holdfastv1.RestartStrategy) cell {
	switch fixed, rate, growing := r.GetFixedDelay(), r.GetFailureRate(), r.GetExponentialDelay(); {
	case fixed.GetAttempts() == math.MaxUint32:
		return text("fixed-delay").noted("without bound, each after " + span(fixed.GetDelayMs()))
	case fixed != nil:
		return text("fixed-delay").noted(fmt.Sprintf("%s, each after %s", plural(fixed.GetAttempts(), "attempt"), span(fixed.GetDelayMs())))
	case rate != nil:
		return text("failure-rate").noted(fmt.Sprintf("%s in %s, each after %s", plural(rate.GetMaxFailuresPerInterval(), "failure"), span(rate.GetFailureRateIntervalMs()), span(rate.GetDelayMs())))
	case growing != nil:
		return text("exponential-delay").noted(fmt.Sprintf("from %s to %s, times %g", span(growing.GetInitialBackoffMs()), span(growing.GetMaxBackoffMs()), growing.GetBackoffMultiplier()))
	}
	return text("none")
}
