package generated

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// violation is a part of the error with which an engine fails a job that breaks an invariant.
const violation = "invariant violated"

// recordViolations keeps the violated invariants among a job's exceptions. They fail the case even if the job recovers.
func (x *run) recordViolations(d *holdfastv1.JobDescription) {
	for _, e := range d.GetExceptions() {
		if message := e.GetError().GetMessage(); strings.Contains(message, violation) && !slices.Contains(x.violations, message) {
			x.violations = append(x.violations, message)
		}
	}
}

// checkSplitTimes requires a time beside each position that has passed a record. A job that restored the checkpoint would otherwise
// wait for the split's next record.
func (x *run) checkSplitTimes(checkpoint *holdfastv1.Checkpoint) {
	for _, ack := range checkpoint.GetAcks() {
		n := x.Job.Node(ack.GetOperatorUid())
		if n == nil || !x.needsTime(*n) {
			continue
		}
		for _, p := range ack.GetPositions() {
			message := fmt.Sprintf("a checkpoint has records of %s[%d], but not their time", p.GetTopic(), p.GetPartition())
			if p.GetNextOffset() > 0 && p.MaxTimestampMs == nil && !slices.Contains(x.violations, message) {
				x.violations = append(x.violations, message)
			}
		}
	}
}

// checkLogs fails the test if a log has a violated invariant. A process may have been killed before it could report the violation.
func (d *deployment) checkLogs() {
	files, _ := filepath.Glob(d.logFile("*")) // the pattern is valid
	for node := range d.cluster.Size() {
		files = append(files, d.cluster.LogFile(node))
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			d.rig.t.Error(err)
		}
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, violation) {
				d.rig.t.Errorf("%s: %.600s", file, line)
				break
			}
		}
	}
}
