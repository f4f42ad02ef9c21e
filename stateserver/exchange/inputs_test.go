package exchange

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfast-io/holdfast/stateserver/watermark"
)

// testTimed runs a test on one sender and one target with event time and the limits of a node.
func testTimed(t *testing.T, test func(s, target *subtask)) {
	testRegion(t, 1, 1, hash, false, func(r *region) {
		r.eventTime = true
		s, target := r.openSender(0, testEpoch+1), r.openTarget(0, testEpoch+1)
		defer func() { s.Close(); target.Close() }()
		target.in.limits = defaultLimits
		test(s, target)
	})
}

func (s *subtask) emitAt(record string, time int64) {
	b := batchOf(record)
	b.TimestampsMs[0] = time
	s.emitBatch(b)
}

func (s *subtask) tell(time int64) {
	s.WatermarkPassed(watermark.Mark{Time: time})
	synctest.Wait()
}

func TestX6_RecordsPassOnlyWatermarksByWhichTheyAreOnTime(t *testing.T) {
	testTimed(t, func(s, target *subtask) {
		s.emitAt("k=first", 1)
		s.emitAt("k=a", 10)
		s.tell(10)
		s.emitAt("k=b", 11)
		s.tell(20)
		s.emitAt("k=late", 20)
		s.passed(1)
		target.wants("while the client has an input", target.values(), "first")
		target.processed()
		target.wants("the second input", target.values(), "first a b")
		target.wants("inputs", len(target.inputs), 2)
		target.processed()
		target.wants("the third input", target.values(), "first a b late")
		target.wants("time before it", target.TimeAt(3).Time, 20)
		target.wants("time before the second", target.in.hand.at(0).after, 2)
	})
}

// TestX5_ACostForEachInputShrinksNothing has a client that needs 200 ms for an input of any size, as one that asks a distant node for
// state does, and a sender with a watermark after each message.
func TestX5_ACostForEachInputShrinksNothing(t *testing.T) {
	if records, window := fixedCost(t, 200*time.Millisecond, 12); records < 50 {
		t.Errorf("an input has %d records, and the window %d bytes", records, window)
	}
}

// TestX5_ACostBeyondTheHorizonShrinksNothing has a client whose asynchronous calls take seconds.
func TestX5_ACostBeyondTheHorizonShrinksNothing(t *testing.T) {
	if _, window := fixedCost(t, 5*time.Second, 10); window < 64<<10 {
		t.Errorf("the window has grown to only %d bytes", window)
	}
}

// fixedCost returns the size of the last input, and the window after it.
func fixedCost(t *testing.T, cost time.Duration, inputs int) (records, window int) {
	testTimed(t, func(s, target *subtask) {
		q := target.in
		q.window = defaultLimits.firstBytes
		for range inputs {
			for n := 0; n < 200 && s.seq < s.answered+OutputsInFlight; n++ {
				s.emitAt("k=v", int64(s.seq+1))
				s.tell(int64(s.seq))
			}
			time.Sleep(cost) // the clock of synctest: it takes no real time
			for q.time.passed < q.time.marks {
				target.tell(target.marks[q.time.passed].Time)
			}
			target.processed()
		}
		records, window = len(target.inputs[len(target.inputs)-1].Batch.KeyLengths), q.room()
	})
	return records, window
}

// Room comes free just before the sender's next frame, which is no message of its client and takes the answer along.
func TestX5_AnAnswerThatComesWithAWatermarkReachesTheClient(t *testing.T) {
	testTimed(t, func(s, target *subtask) {
		setWindow := func(bytes int) {
			target.in.mu.Lock()
			defer target.in.mu.Unlock()
			target.in.window = bytes
		}
		setWindow(1)
		s.emitAt("k=a", 1)
		s.emitAt("k=b", 2)
		s.wants("answers while the queue is full", s.answered, 1)
		setWindow(defaultLimits.firstBytes)
		s.tell(2)
		s.wants("answers", s.answered, 2)
	})
}
