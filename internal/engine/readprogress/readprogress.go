// Package readprogress uses a job's description to compute how much of the input files the job has read.
package readprogress

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// AllBounded reports whether every source of a job is a bounded node-side connector other than Kafka.
func AllBounded(spec *holdfastv1.JobSpec) bool {
	for _, o := range spec.GetOperators() {
		if s := o.GetSource(); s != nil && (!traits.OfSource(s).GetBounded() || traits.OfSource(s).GetReadsTopics()) {
			return false
		}
	}
	return len(spec.GetOperators()) > 0
}

// Of returns the progress of the bounded file sources of a job, as of the job's newest checkpoint, such as "25 % (1.0 of 4.0 MiB)".
// It returns "" if the job has no such sources, or if the size of the files is not known yet.
func Of(job *holdfastv1.JobDescription) string {
	bounded := map[string]bool{}
	for _, o := range job.GetSpec().GetOperators() {
		source := traits.OfSource(o.GetSource())
		bounded[o.GetUid()] = source.GetBounded() && source.GetCountsBytes()
	}
	var read, total int64
	for _, s := range job.GetSubtasks() {
		if !bounded[s.GetOperatorUid()] {
			continue
		}
		for _, p := range s.GetPositions() { // the offsets of a file source count bytes
			if p.HighWatermark == nil {
				return ""
			}
			read, total = read+p.GetNextOffset(), total+max(p.GetHighWatermark(), p.GetNextOffset())
		}
	}
	if total == 0 {
		return ""
	}
	unit, size := "MiB", float64(1<<20)
	if total < 1<<20 {
		unit, size = "KiB", 1<<10
	}
	return fmt.Sprintf("%d %% (%.1f of %.1f %s)", 100*read/total, float64(read)/size, float64(total)/size, unit)
}
