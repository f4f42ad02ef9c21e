package deadletters

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/replay"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
	"github.com/holdfast-io/holdfast/stateserver/jobview"
)

// `unreplayable` returns the reason why a letter can never be replayed, or "" if it can be.
func unreplayable(l Letter) string {
	switch {
	case l.Unit() == "row":
		return "the letter is of a row of a table, a join or a group, and not of one record"
	case l.Unit() != "record":
		return "the letter is of a window, a pair or a timer, which no source has read"
	case l.Header("from") != "":
		return "the original record was gone, so the letter has the output of an operator"
	case l.Origin() == nil:
		return "the letter does not say where its record was read"
	}
	return ""
}

// `held` returns the reason why a letter from the given topic cannot be replayed now, or "" if there is none.
func (j *Job) held(l Letter, from topic) string {
	origin := l.Origin()
	source := j.sourceOf(cmp.Or(j.To, origin.Topic))
	switch {
	case source == nil:
		return "the job does not read the record's topic; name another topic with --to"
	case j.To == "" && source.Source.Properties[bootstrapServers] != from.brokers:
		return "the source names other brokers than the dead-letter topic; name a topic on the cluster of the letters with --to"
	case decodes(source) && j.sourceOf(origin.Topic).GetSource().GetProperties()[bootstrapServers] != from.brokers:
		return "the source has a format, so a replay needs the original record, but the job does not read its topic on the cluster of the letters"
	case j.mayReadAgain(origin):
		return "no checkpoint is past the record yet, so the job may still read it again"
	}
	to := cmp.Or(j.To, origin.Topic)
	if why := j.repeats(l, to); why != "" && !j.AcceptRepeated {
		return why + "; --accept-repeated replays it all the same"
	}
	if why := j.late(l, to); why != "" && !j.AcceptLate {
		again := "holdfast run --fresh"
		if traits.IsSQL(j.description.GetSpec()) {
			again = "holdfast sql --rebuild"
		}
		return why + "; --accept-late replays it all the same, and `" + again + "` computes everything again"
	}
	return ""
}

// readAgain reports whether the job has begun to read a letter's record again since the letter was written (D6).
func (j *Job) readAgain(l Letter) bool {
	readings, p := j.description.GetReadings(), l.Origin()
	last := replay.LastReading(readings, p.Topic, uint32(p.Partition), p.Offset)
	if l.Header("reading") == "" && last == 0 {
		return readings[0].GetGeneration() != 1 // 0.2.0 clients omit the "reading" header, but the job has had only one reading
	}
	return slices.IndexFunc(readings, func(r *holdfastv1.Reading) bool { return r.GetId() == l.Header("reading") }) < last
}

// mayReadAgain reports whether a restart would rewind the job to a position before the record at p.
func (j *Job) mayReadAgain(p *Place) bool {
	if j.description.GetSpec().GetCheckpoint().GetIntervalMs() == 0 {
		return false
	}
	for _, s := range j.description.GetSubtasks() {
		for _, at := range s.Positions {
			if at.Topic == p.Topic && int32(at.Partition) == p.Partition && at.NextOffset <= p.Offset {
				return true
			}
		}
	}
	return false
}

// `repeats` returns the reason why copying the letter's record to the given topic may count the record twice (D7). The failed chain
// has undone its own work on the record, but other operators may have processed the record. `repeats` returns "" if there is no
// such risk.
func (j *Job) repeats(l Letter, topic string) string {
	if uid := l.Header("fan-out"); uid != "" {
		return fmt.Sprintf("operator %q may have made several values of the record, of which only one has failed", uid)
	}
	undone := j.headOf(l.Header("operator"))
	ways := map[string]int{} // the number of paths by which the record reaches each operator
	for _, o := range j.description.GetSpec().GetOperators() {
		if reads(o, topic) {
			ways[o.Uid] = 1
			continue
		}
		for _, in := range o.Inputs {
			if j.headOf(in.OperatorUid) == undone {
				continue // the output of the failed chain has been undone
			}
			ways[o.Uid] = min(ways[o.Uid]+ways[in.OperatorUid], 2)
			if in.Partitioning == holdfastv1.Partitioning_PARTITIONING_BROADCAST && ways[in.OperatorUid] > 0 && o.Parallelism > 1 {
				ways[o.Uid] = 2
			}
		}
		keeps := o.Sink != nil && !jobview.IsDeadLetterSink(o) || len(o.States)+len(o.OperatorStates) > 0
		if o.Uid == undone && ways[o.Uid] > 1 || o.Uid != undone && ways[o.Uid] > 0 && keeps {
			return fmt.Sprintf("operator %q may have processed the record already", o.Uid)
		}
	}
	return ""
}

// headOf returns the first of the operators that always share a subtask with the given operator, whatever the parallelism.
func (j *Job) headOf(uid string) string {
	in := j.graph.Operator(uid).GetInputs()
	if len(in) == 1 && in[0].Partitioning == holdfastv1.Partitioning_PARTITIONING_FORWARD && j.graph.ChainOf(uid).Has(in[0].OperatorUid) {
		return j.headOf(in[0].OperatorUid)
	}
	return uid
}
