package coordinator

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func beginPeriodic(job string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_BeginCheckpoint{BeginCheckpoint: &internalv1.BeginCheckpoint{
		JobId: job, Trigger: holdfastv1.CheckpointTrigger_CHECKPOINT_TRIGGER_PERIODIC,
	}}}
}

// twoRunning brings up two subtasks between which nothing moves, and returns the token of both.
func (l *log) twoRunning(spec *holdfastv1.JobSpec) uint64 {
	l.t.Helper()
	l.must(submit(coPartitioned(spec, 2), "s1", "job"))
	l.must(splits("job", 0, 0))
	return l.must(assign("job", target(1, 0, "a"), target(2, 0, "b"))).FencingToken
}

func TestAbsent_TheOthersHaveCheckpoints(t *testing.T) {
	l := newLog(t)
	token := l.twoRunning(withSink(counterSpec("count")))
	checkpoint := func(c *internalv1.Command, seq uint64, subtasks ...uint64) uint64 {
		n := l.must(c).CheckpointId
		for _, s := range subtasks {
			l.must(flush(s, token, seq, "after"))
			l.must(ready(s, token, seq+1, n, int64(seq)))
			l.must(ackOutput(s, token, n, inlineOutput("sink", 1, "x")))
		}
		return n
	}
	l.refused(beginPeriodic("nothing"), holdfastv1.ErrorReason_ERROR_REASON_JOB_NOT_FOUND)
	first := checkpoint(beginPeriodic("job"), 1, 1, 2)
	l.must(flush(2, token, 3, "lost"))
	l.must(lose(2, token))
	l.refused(beginPeriodic("job"), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE)

	l.m.clusterVersion = 6
	l.refused(begin("job"), holdfastv1.ErrorReason_ERROR_REASON_JOB_STATE) // only periodic ones
	second := checkpoint(beginPeriodic("job"), 3, 1)
	j := l.m.byID["job"]
	if j.LatestCompleted != second || second == first {
		t.Fatalf("the newest completed checkpoint is %d, begun was %d", j.LatestCompleted, second)
	}
	l.refused(resume(2, token, token, "i-b", "c"), holdfastv1.ErrorReason_ERROR_REASON_FENCED)
	v, _ := l.m.Subtask(2)
	token = l.must(assign("job", target(2, v.Token, "c"))).FencingToken
	l.count(2, "after", 1)
	l.count(2, "lost", 0)
	for i, units := range map[uint32]int{0: 2, 1: 1} {
		if s := sinkOf(j, SinkID("job", "sink", i)); len(s.Units) != units {
			t.Errorf("sink %d has %d units, want %d", i, len(s.Units), units)
		}
	}
	l.status(holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

// Whatever dies and comes back, state and position of each subtask are of one moment in each completed checkpoint.
func TestAbsent_StateAndPositionsAreOneCut(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		l := newLog(t)
		l.m.clusterVersion = 6
		first := l.twoRunning(counterSpec("count"))
		tokens, seqs := map[uint64]uint64{1: first, 2: first}, map[uint64]uint64{}
		j := l.m.byID["job"]
		for step := range rapid.IntRange(1, 80).Draw(r, "steps") {
			s := uint64(rapid.IntRange(1, 2).Draw(r, "subtask"))
			v, _ := l.m.Subtask(s)
			send := func(c *internalv1.Command) {
				if l.do(c).Error == nil {
					seqs[s]++
				}
			}
			switch rapid.IntRange(0, 6).Draw(r, "step") {
			case 0, 1:
				send(flush(s, tokens[s], seqs[s]+1, "k"))
			case 2:
				if p := j.Pending; p != nil {
					send(ready(s, tokens[s], seqs[s]+1, p.Id, int64(l.keyed.live[s]["k"])))
				}
			case 3:
				l.do(beginPeriodic("job"))
			case 4:
				l.do(lose(s, tokens[s]))
			case 5:
				if res := l.do(resume(s, v.Attempt, v.Token, v.InstanceID, v.SessionID+"r")); res.Error == nil {
					tokens[s] = res.FencingToken
				}
			case 6:
				tokens[s], seqs[s] = l.must(assign("job", target(s, v.Token, fmt.Sprint("stream ", step)))).FencingToken, 0
			}
			c := completedCheckpoint(j)
			if len(c.GetAcks()) != 2 && c != nil {
				r.Fatalf("checkpoint %d has %d acks", c.Id, len(c.Acks))
			}
			for _, a := range c.GetAcks() {
				if got := int64(l.keyed.versions[a.SubtaskId][c.Id]["k"]); got != a.Positions[0].NextOffset {
					r.Fatalf("checkpoint %d has the state %d of subtask %d at position %d", c.Id, got, a.SubtaskId, a.Positions[0].NextOffset)
				}
			}
		}
	})
}

func TestDriver_GoesOnWithoutAProcess(t *testing.T) {
	l := newLog(t)
	token := l.twoRunning(counterSpec("count"))
	n := l.must(beginPeriodic("job")).CheckpointId
	l.must(ready(1, token, 1, n, 1))
	l.must(ready(2, token, 1, n, 1))
	l.must(lose(2, token))
	l.m.clusterVersion = 6
	d, now, timers := NewDriver(DefaultDriverConfig(), time.Unix(0, 0)), time.Unix(100, 0), &jobTimers{}
	for second := range 20 {
		c := d.checkpoint(now.Add(time.Duration(second)*time.Second), l.m, l.m.byID["job"], timers)
		if (c != nil) != (second >= 15) {
			t.Fatalf("after %d s without a process the driver proposes %v", second, c)
		}
	}
}
