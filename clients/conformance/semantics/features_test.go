//go:build full

package semantics

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// features are what every client has beside keyed state.
var features = []scenario{
	// What Flink's users are told to expect of a job without checkpoints that begins at the latest offset.
	{"checkpoints disabled: what is produced during the failure is lost, and the counter is right", func(s *scene) {
		flags := []string{"--checkpoint-interval", "0", "--auto-offset-reset", "latest"}
		first := s.start(s.own, flags...)
		s.reads(first)
		s.produce("a", "a")
		s.waitLine(first, "a=2")
		first.Kill()
		s.produce("a", "lost")
		second := s.start(s.own, flags...)
		s.reads(second)
		s.produce("a")
		// What came meanwhile is lost for good, and the counter goes on where it was.
		s.waitLine(second, "a=3")
		if slices.Contains(lines(second), "lost=1") {
			s.t.Error("lost=1 was printed, and its record was produced while nobody read")
		}
	}},
	{"timers fire in the order of their times, at the end of time too", func(s *scene) {
		start := past().UnixMilli()
		early, late := fmt.Sprint(start+60_000), fmt.Sprint(start+120_000)
		s.produceAt(time.UnixMilli(start), late, early, late)
		o := s.start(s.own, "--state", "timers", "--bounded")
		s.finishes(o)
		fired := slices.DeleteFunc(lines(o), func(line string) bool { return !strings.HasPrefix(line, "fired:") })
		if want := []string{"fired:" + early + "=" + early, "fired:" + late + "=" + late}; !slices.Equal(fired, want) {
			s.t.Errorf("the timers printed %q, want %q", fired, want)
		}
	}},
	{"windows of event time have the records of their second", func(s *scene) {
		start := past()
		s.produceAt(start, "a", "b")
		s.produceAt(start.Add(time.Second), "a")
		s.produceAt(start.Add(999*time.Millisecond), "a") // out of order
		at := start.UnixMilli()
		s.bounded([]string{"--state", "window"}, fmt.Sprintf("a@%d=2", at), fmt.Sprintf("b@%d=1", at), fmt.Sprintf("a@%d=1", at+1000))
	}},
	{"sessions that grow together merge their accumulators", func(s *scene) {
		start := past()
		s.produceAt(start, "a", "b", "a")
		s.produceAt(start.Add(gap+time.Second), "a", "b")
		s.produceAt(start.Add(gap-time.Second), "a") // out of order, and near both
		at, next := start.UnixMilli(), start.Add(gap+time.Second).UnixMilli()
		s.bounded([]string{"--state", "fold"}, fmt.Sprintf("a@%d=4", at), fmt.Sprintf("b@%d=1", at), fmt.Sprintf("b@%d=1", next))
	}},
	{"an interval join has the pairs within its bounds", func(s *scene) {
		start := past()
		s.produceAt(start.Add(-time.Millisecond), "right:k:early")
		s.produceAt(start, "left:k:1", "right:k:same", "right:other:key")
		s.produceAt(start.Add(time.Second), "right:k:last")
		s.produceAt(start.Add(1001*time.Millisecond), "right:k:late")
		s.bounded([]string{"--state", "join"}, "left:k:1=right:k:same", "left:k:1=right:k:last")
	}},
	{"exchange: the records of a key meet in one of three subtasks", func(s *scene) {
		var want []string
		for n := 1; n <= 3; n++ {
			for key := range 12 {
				record := fmt.Sprintf("pair:%d:%d", key, n)
				s.produce(record)
				want = append(want, fmt.Sprintf("%s=%d", record, n))
			}
		}
		s.bounded([]string{"--parallelism", "3", "--exchange"}, want...)
	}},
	{"elsewhere: another client has the function of this one's job", func(s *scene) { s.elsewhere() }},
	{"elsewhere: this client has the function of another one's job", func(s *scene) {
		s.own, s.other = s.other, s.own
		s.elsewhere()
	}},
	{"bad records: one that fails once restarts the job, and is counted once", func(s *scene) {
		s.produce("a", "fail:once", "a")
		o := s.start(s.own, "--bounded", "--control", s.t.TempDir())
		s.finishes(o)
		got := lines(o) // what came before the failure may be printed again
		if want := []string{"fail:once=1", "a=2"}; len(got) < 3 || !slices.Equal(got[len(got)-2:], want) {
			s.t.Errorf("the operator printed %q, want a=1 and then %q", got, want)
		}
	}},
	{"bad records: one that always fails is a dead letter, and the others are counted once", func(s *scene) {
		letters := s.k.Topic("letters", 1)
		s.env = []string{"HOLDFAST_EXECUTION_RECORD_ERRORS_ACTION=dead-letter", "HOLDFAST_EXECUTION_RECORD_ERRORS_DEAD_LETTER_TOPIC=" + letters}
		s.produce("a", "bad:the reason", "a", "b")
		s.bounded(nil, "a=1", "a=2", "b=1")
		var got []string
		s.k.Read(letters, 1, true).ToEnd(func(r *kgo.Record) {
			said := map[string]string{}
			for _, h := range r.Headers {
				said[strings.TrimPrefix(h.Key, "__holdfast.errors.")] = string(h.Value)
			}
			got = append(got, fmt.Sprintf("%s at %s, says why: %v", r.Value, said["offset"], strings.Contains(said["message"], "the reason")))
		})
		if want := []string{"bad:the reason at 1, says why: true"}; !slices.Equal(got, want) {
			s.t.Errorf("the dead letters are %q, want %q", got, want)
		}
	}},
	{"releases: a new one takes the job over with its state, and the old one stands by", func(s *scene) {
		flags := []string{"--backend", "filesystem", "--checkpoint-dir", s.c.CheckpointDir(s.job)}
		s.env = []string{"HOLDFAST_RELEASE=one"}
		old := s.start(s.own, flags...)
		s.produce("a", "b")
		s.waitLines(old, "a=1", "b=1")
		s.env = []string{"HOLDFAST_RELEASE=two"}
		next := s.start(s.own, flags...)
		s.reads(next)
		s.produce("a")
		s.waitLine(next, "a=2")
		select {
		case <-old.Done():
			s.t.Errorf("the old release ended with status %d", old.ExitCode())
		default:
		}
		harness.Until(s.t, "the counts", func() error {
			if got := s.c.Counts(harness.StateRef{Job: s.job, Operator: "counter", State: "count"}); got["a"] != 2 || got["b"] != 1 {
				return fmt.Errorf("they are %v", got)
			}
			return nil
		})
	}},
}

// gap ends a session of --state fold.
const gap = 10 * time.Minute

// past returns the beginning of a second some time ago.
func past() time.Time { return time.Now().Add(-time.Hour).Truncate(time.Hour) }

// elsewhere lets the own language have the graph, and the other one the counter.
func (s *scene) elsewhere() {
	s.t.Helper()
	s.produce("é", "pair:é:b", "c")
	function := s.start(s.other, "--part", "function")
	s.bounded([]string{"--part", "graph"}, "é=1", "pair:é:b=2", "c=1")
	s.finishes(function)
}
