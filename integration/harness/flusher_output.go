package harness

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// Output of a flusher: flush n of partition p emits a record "p" -> "n/i" for each of
// its operations. A new attempt goes back to the positions of its checkpoint and puts the
// same out again, so what is in the topics tells what was lost, doubled or turned around.

// outputWindow is what a slot has put out and not been told of.
type outputWindow struct{ sent, acked, limit uint64 }

// uids returns what a slot has code for.
func (f *Flusher) uids() []string {
	out := []string{flusherSource, FlusherOperator}
	if f.Config.Sink != nil {
		out = append(out, FlusherSink)
	}
	return out
}

// outputFull reports whether the slot must wait for SinkAck.
func (s *flusherSlot) outputFull() bool {
	if s.f.Config.Sink == nil || s.out.sent-s.out.acked < s.out.limit {
		return false
	}
	s.stats.Waits++
	return true
}

// putOut sends the output of a flush.
func (s *flusherSlot) putOut(partition uint32, n int64) {
	if s.f.Config.Sink == nil {
		return
	}
	if len(s.assign.Sinks) != 1 || s.assign.Sinks[0].OperatorUid != FlusherSink {
		s.violation("Assign.sinks is %v, and the job has one", s.assign.Sinks)
		return
	}
	b := &holdfastv1.OutputBatch{}
	for i := range s.f.Config.Ops {
		r := OutputOf(partition, n, i)
		if pad := s.f.Config.OutputSize - len(r.Value); pad > 0 {
			r.Value += strings.Repeat(" ", pad)
		}
		b.Keys, b.KeyLengths = append(b.Keys, r.Key...), append(b.KeyLengths, uint32(len(r.Key)+1))
		b.Values, b.ValueLengths = append(b.Values, r.Value...), append(b.ValueLengths, uint32(len(r.Value)+1))
		b.TimestampsMs = append(b.TimestampsMs, time.Now().UnixMilli()) // an old one would be over, by the retention of the topic
	}
	s.out.sent++
	_ = s.stream.Send(&holdfastv1.OperatorMessage{Message: &holdfastv1.OperatorMessage_SinkOutput{SinkOutput: &holdfastv1.SinkOutput{
		FencingToken: s.token, OutputSeq: s.out.sent, SinkId: s.assign.Sinks[0].Id, Batch: b,
	}}})
}

func (s *flusherSlot) outputAcked(through uint64) {
	if through < s.out.acked || through > s.out.sent {
		s.violation("SinkAck through %d; acknowledged were %d, sent %d", through, s.out.acked, s.out.sent)
		return
	}
	s.out.acked = through
}

// KillOperator ends the process of a slot as a SIGKILL would, and begins another one.
func (f *Flusher) KillOperator(slot int) {
	s := f.slots[slot]
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drop()
	s.instance, s.process = RandomName("slot"), RandomName("process")
	if s.stream != nil {
		s.stream.Break()
	}
}

// Output is a record in a topic.
type Output struct{ Key, Value string }

// OutputOf returns the record of operation i of a flush.
func OutputOf(partition uint32, n int64, i int) Output {
	return Output{Key: fmt.Sprint(partition), Value: fmt.Sprintf("%d/%d", n, i)}
}

// OutputDifference compares what is in the topics, in its order for each key, with the
// output before a cut; "" if it is that, each record once.
func (f *Flusher) OutputDifference(got []Output, cut map[uint32]int64) string {
	byKey := map[string][]string{}
	for _, r := range got {
		byKey[r.Key] = append(byKey[r.Key], strings.TrimRight(r.Value, " "))
	}
	var wrong []string
	for p, flushes := range cut {
		key := fmt.Sprint(p)
		var want []string
		for n := range flushes {
			for i := range f.Config.Ops {
				want = append(want, OutputOf(p, n, i).Value)
			}
		}
		have := byKey[key]
		delete(byKey, key)
		if d := orderDifference(have, want); d != "" {
			wrong = append(wrong, fmt.Sprintf("key %s: %s", key, d))
		}
	}
	for key, have := range byKey {
		wrong = append(wrong, fmt.Sprintf("key %s: %d records, and none was put out", key, len(have)))
	}
	slices.SortFunc(wrong, cmp.Compare[string])
	return strings.Join(wrong, "; ")
}

func orderDifference(have, want []string) string {
	if slices.Equal(have, want) {
		return ""
	}
	count := map[string]int{}
	for _, v := range want {
		count[v]--
	}
	for _, v := range have {
		count[v]++
	}
	var lost, doubled bytes.Buffer
	nLost, nDoubled := 0, 0
	for v, n := range count {
		switch {
		case n < 0:
			nLost++
			if nLost <= 5 {
				fmt.Fprintf(&lost, " %s", v)
			}
		case n > 0:
			nDoubled++
			if nDoubled <= 5 {
				fmt.Fprintf(&doubled, " %s", v)
			}
		}
	}
	at := 0
	for at < min(len(have), len(want)) && have[at] == want[at] {
		at++
	}
	return fmt.Sprintf("%d records, want %d; %d lost (%s), %d too many (%s); the first other one is number %d",
		len(have), len(want), nLost, lost.String(), nDoubled, doubled.String(), at)
}
