package exchange

import (
	"testing"
	"testing/synctest"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

func TestX13_WatermarksInTheirPlace(t *testing.T) {
	testRegion(t, 2, 1, hash, false, func(r *region) {
		r.eventTime = true
		a, b, target := r.openSender(0, testEpoch+1), r.openSender(1, testEpoch+1), r.openTarget(0, testEpoch+1)
		defer func() { a.Close(); b.Close(); target.Close() }()
		tell := func(s *subtask, time int64) {
			s.WatermarkPassed(watermark.Mark{Time: time})
			synctest.Wait()
		}
		wants := func(when string, times ...int64) {
			t.Helper()
			got := []int64{}
			for _, m := range target.marks {
				got = append(got, m.Time)
			}
			target.wants(when, got, times)
		}
		tell(a, 100)
		wants("one sender has said nothing")
		b.emit("k=v")
		tell(b, 50)
		wants("the least", 50)
		a.passed(1)
		tell(a, 200)
		tell(b, 150)
		wants("one is on its way", 50)
		tell(target, 50)
		wants("what is behind a barrier is held", 50, 100)
		b.passed(1)
		target.wants("time at a cut before the record", target.TimeAt(1).Time, watermark.None)
		target.processed()
		target.wants("a cut before what is due is done", target.isAligned(1), false)
		target.wants("time at one after it", target.TimeAt(2).Time, 100)
		tell(target, 100)
		target.wants("a cut after it", target.isAligned(1), true)
		target.passed(1)
		wants("what was held", 50, 100, 150)
	})
}

func TestT7_TimeStandsUntilWaitingValuesAreJoined(t *testing.T) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		r.eventTime, r.onTarget.Loads = true, true
		s, target := r.openSender(0, testEpoch+1), r.openTarget(0, testEpoch+1)
		defer func() { s.Close(); target.Close() }()
		s.emit("k=waits")
		s.WatermarkPassed(watermark.Mark{Time: 100})
		s.emitAt("k=follows", 50)
		synctest.Wait()
		target.wants("watermarks", target.marks, []watermark.Mark{watermark.Start, {Time: 100}})
		target.wants("time at a cut while values are joined", target.TimeAt(2).Time, watermark.None)
		target.WatermarkPassed(watermark.Start)
		target.wants("time at a cut after that", target.TimeAt(2).Time, 100)
	})
}

func TestX13_AsOfJoinLearnsThatItsTableHasEnded(t *testing.T) {
	testRegion(t, 3, 1, hash, false, func(r *region) {
		stream, table := r.onTarget, r.onTarget
		stream.Subtasks, table.Subtasks = stream.Subtasks[:1], table.Subtasks[1:]
		table.TableOf = holdfastv1.OperatorKind_OPERATOR_KIND_TABLE_JOIN_AS_OF
		r.eventTime = true
		values, a, b := r.openSender(0, testEpoch+1), r.openSender(1, testEpoch+1), r.openSender(2, testEpoch+1)
		target := &subtask{fakeClient: &fakeClient{}, t: t}
		target.Port = r.net.nodes["a"].Open(Assignment{Subtask: 20, Epoch: testEpoch + 1, EventTime: true, Inputs: []coordinator.EdgeView{stream, table}}, target.fakeClient)
		target.Begin()
		defer func() { values.Close(); a.Close(); b.Close(); target.Close() }()
		a.End()
		synctest.Wait()
		target.wants("watermarks while a sender of the table is left", len(target.marks), 0)
		b.End()
		synctest.Wait()
		target.wants("watermarks after the table", target.marks, []watermark.Mark{{Time: watermark.None, TablesEnded: true}})
	})
}
