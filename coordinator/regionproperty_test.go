package coordinator

import (
	"fmt"
	"testing"

	"pgregory.net/rapid"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestRegion_NoCheckpointMixesAttempts applies random interleavings of frames that come late, twice or never with failures,
// losses, checkpoints and assignments of two regions and a subtask beside them. Of a region all subtasks run by one token or
// none does, and the acks of a completed checkpoint are of one token in each region (rules X1 and X8 of docs/internals/exchange.md).
func TestRegion_NoCheckpointMixesAttempts(t *testing.T) {
	completed := 0
	rapid.Check(t, func(r *rapid.T) {
		l := NewLog(t)
		spec := graphSpec(t, "count", source("source", 2), step("counter", 2, "source", byKey), source("other", 1), step("all", 1, "other", broadcast), source("alone", 1))
		l.Must(SubmitNormalized(spec, "job"))
		for _, uid := range []string{"source", "other", "alone"} {
			c := Splits("job", 100, 100)
			c.GetRecordSplits().OperatorUid = uid
			l.Must(c)
		}
		const subtasks = 7
		j := l.M.byID["job"]
		seqs := map[uint64]uint64{} // by subtask
		var frames []*internalv1.Command
		pick := func(name string) (*internalv1.Subtask, *internalv1.Vertex) {
			ref := l.M.bySubtask[uint64(rapid.IntRange(1, subtasks).Draw(r, name))]
			return ref.Subtask, ref.Vertex
		}
		l.Must(Assign("job", l.All(subtasks)...))
		for range rapid.IntRange(40, 150).Draw(r, "steps") {
			switch rapid.IntRange(0, 11).Draw(r, "step") {
			case 0, 1: // what does not run, or any subtasks, which is refused where they lack a part of a region
				var targets []*internalv1.AssignTarget
				any := rapid.IntRange(0, 4).Draw(r, "any") == 0
				done := FinishedForGood(j)
				for id := uint64(1); id <= subtasks; id++ {
					ref := l.M.bySubtask[id]
					idle := !done(ref.Vertex, ref.Subtask)
					if v := ref.Vertex; v.Region != 0 {
						ForRegion(j, v, func(_ vertexState, st subtaskState) {
							idle = idle && st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
						})
					} else {
						idle = idle && ref.Subtask.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
					}
					if any && rapid.Bool().Draw(r, "named") || !any && idle {
						targets = append(targets, Target(id, ref.Subtask.FencingToken, fmt.Sprint("s", id)))
					}
				}
				if len(targets) == 0 {
					break
				}
				if res := l.Do(Assign("job", targets...)); res.Error == nil {
					for _, x := range targets {
						seqs[x.SubtaskId] = 0
					}
				}
			case 2, 3, 4, 5:
				for id := uint64(1); id <= subtasks; id++ { // most checkpoints complete
					if st := l.M.bySubtask[id].Subtask; j.Pending != nil && st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && !HasAcked(j.Pending, id) && rapid.IntRange(0, 9).Draw(r, "acks") > 0 {
						seqs[id]++
						frames = append(frames, Ready(id, st.FencingToken, seqs[id], j.Pending.Id, 110))
						if rapid.IntRange(0, 9).Draw(r, "at once") > 0 {
							l.Do(frames[len(frames)-1])
						}
					}
				}
			case 6:
				if len(frames) > 0 {
					l.Do(frames[rapid.IntRange(0, len(frames)-1).Draw(r, "frame")])
				}
			case 7, 8:
				l.Do(Begin("job"))
			case 9:
				st, _ := pick("ended")
				if rapid.Bool().Draw(r, "fails") {
					l.Do(Fail(st.Id, st.FencingToken, holdfastv1.ErrorReason_ERROR_REASON_USER_CODE, l.Now))
				} else {
					l.Do(Lose(st.Id, st.FencingToken))
				}
			case 10:
				if st, _ := pick("finished"); rapid.IntRange(0, 3).Draw(r, "finishes") == 0 && st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING {
					seqs[st.Id]++
					l.Do(Finish(st.Id, st.FencingToken, seqs[st.Id], 110))
				}
			case 11:
				if st, _ := pick("resumed"); rapid.Bool().Draw(r, "another stream") {
					l.Do(resume(st.Id, st.Attempt, st.FencingToken, st.InstanceId, fmt.Sprint("again ", l.index)))
				}
			}
			checkRegionAttempts(r, j)
		}
		completed += int(j.Counts.Completed)
	})
	t.Logf("%d checkpoints completed", completed)
	if completed == 0 {
		t.Error("no run had a completed checkpoint")
	}
}

func checkRegionAttempts(r *rapid.T, j jobState) {
	tokens, region := map[uint32]uint64{}, map[uint64]uint32{}
	running := map[uint32]bool{}
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		region[st.Id] = v.Region
		running[v.Region] = running[v.Region] || st.Status == holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING
	})
	ForSubtasks(j, func(v vertexState, st subtaskState) {
		if v.Region == 0 || !running[v.Region] {
			return
		}
		if was := tokens[v.Region]; was != 0 && was != st.FencingToken || st.FencingToken == 0 {
			r.Fatalf("region %d runs by the tokens %d and %d", v.Region, was, st.FencingToken)
		}
		tokens[v.Region] = st.FencingToken
		if st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_RUNNING && st.Status != holdfastv1.SubtaskStatus_SUBTASK_STATUS_FINISHED {
			r.Fatalf("region %d runs, and its subtask %d is %v", v.Region, st.Id, st.Status)
		}
	})
	for _, c := range j.History {
		if c.Status != holdfastv1.CheckpointStatus_CHECKPOINT_STATUS_COMPLETED {
			continue
		}
		of := map[uint32]uint64{}
		for _, a := range c.Acks {
			if n := region[a.SubtaskId]; n != 0 && of[n] != 0 && of[n] != a.FencingToken {
				r.Fatalf("checkpoint %d has region %d as of the tokens %d and %d", c.Id, n, of[n], a.FencingToken)
			} else if n != 0 {
				of[n] = a.FencingToken
			}
		}
	}
}
