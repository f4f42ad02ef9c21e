//go:build full

package protocol

import (
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// withTimers is a program with timers: see DESIGN.md.
var withTimers = []string{"--state", "timers", "--checkpoint-interval", "1000"}

// first returns the line of a record before the first watermark.
func first(record string) string { return fmt.Sprintf("%s=%d", record, int64(beginOfTime)) }

// times are sections 15 to 17.
var times = []scenario{
	{"15.1", "Hello says that the client knows time", func(r *rig) {
		r.launch(withTimers...)
		r.submitted()
		r.want("15.1", "accepts_time", r.connect(r.host).GetAcceptsTime(), true)
	}},
	{"15.2", "a source tells the newest time of what is processed", func(r *rig) {
		r.partitions(1)
		r.sendAt(5000, "a")
		r.sendAt(4000, "b")
		r.run(withTimers...)
		r.await("the time 5000, and the end of the split", func() bool { return r.time.newest[0] == 5000 && r.time.atEnd })
		r.sendAt(6000, "hold:x")
		r.holds("x")
		r.quiet(func() string {
			if r.time.newest[0] != 5000 {
				return fmt.Sprintf("the source told the time %d, and the record of that time is in hand", r.time.newest[0])
			}
			return ""
		})
		r.op.Release("x")
		r.await("the time 6000, and the end of the split", func() bool { return r.time.newest[0] == 6000 && r.time.atEnd })
	}},
	{"15.2", "SourceTimes before BarrierPassed is that of the cut", func(r *rig) {
		r.run(withTimers...)
		for n := range uint64(10) {
			r.sendAt(int64(1000*(n+1)), "a")
			r.barrier(n + 1)
			r.await("CheckpointReady", func() bool { return r.ready[n+1] != nil }) // which is checked
		}
	}},
	{"15.3", "what is due fires in the order of its times, before WatermarkPassed", func(r *rig) {
		r.start(append([]string{"--state", "timers"}, exactlyOnce...)...)
		r.crosses([]string{"3000", "1000", "2000"}, toSink)
		r.input(3)
		r.processes(1)
		r.await("the output of three records", func() bool { return len(r.records) == 3 })
		r.watermark(2000)
		r.passesTime(2000)
		r.want("15.3", "the number of records before WatermarkPassed", r.time.before[0], 5)
		r.watermark(endOfTime)
		r.passesTime(endOfTime)
		r.want("15.3", "the number of records before the end of time", r.time.before[1], 6)
		for i, want := range []int64{1000, 2000, 3000} {
			r.want("15.3", "the timestamp of what a timer puts out", r.records[3+i].Timestamp.UnixMilli(), want)
		}
	}},
	{"15.3", "functions see the newest watermark", func(r *rig) {
		r.run(withTimers...)
		r.produce("3000", "1000")
		r.prints(first("3000"), first("1000"))
		r.watermark(1500)
		r.prints("fired:1000=1000")
		r.passesTime(1500)
		r.produce("9000")
		r.prints("9000=1500")
		r.produce("1200")
		r.prints("1200=1500", "fired:1200=1200") // its time is over
	}},
	{"15.6", "timers are in the state of a checkpoint until they have fired", func(r *rig) {
		r.run(withTimers...)
		r.produce("3000", "1000")
		r.prints(first("3000"), first("1000"))
		r.barrier(1)
		r.cuts(1, 2)
		r.want("15.6", "the number of timers", len(r.time.timers), 2)
		r.watermark(1000)
		r.passesTime(1000)
		r.barrier(2)
		r.cuts(2, 2)
		r.want("15.6", "the number of timers that are left", len(r.time.timers), 1)
	}},
	{"15.4", "a bounded source is at its end once time is", func(r *rig) {
		r.partitions(1)
		r.produce("3000")
		r.start(append([]string{"--bounded"}, withTimers...)...)
		r.assign(func(a *holdfastv1.Assign) { a.Splits[0].StopOffset = new(int64(1)) })
		r.await("SourceTimes.last", func() bool { return r.time.last })
		r.quiet(func() string {
			if len(r.ends) > 0 {
				return "EndOfInput came before the end of time"
			}
			return ""
		})
		r.watermark(endOfTime)
		r.prints(first("3000"), "fired:3000=3000")
		r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
		r.want("15.4", "the watermarks before EndOfInput", fmt.Sprint(r.time.marks), fmt.Sprint([]int64{endOfTime}))
	}},
	{"15.9", "a timestamp more than a day ahead moves no time", func(r *rig) {
		r.partitions(1)
		r.sendAt(time.Now().Add(48*time.Hour).UnixMilli(), "a")
		r.sendAt(5000, "b")
		r.start(withTimers...)
		r.assign(withDataTime)
		r.await("the time 5000, and the end of the split", func() bool { return r.time.newest[0] == 5000 && r.time.atEnd })
	}},
	{"15.9", "in strict time a timer for a past time waits for a higher watermark", func(r *rig) {
		r.start(withTimers...)
		r.assign(func(a *holdfastv1.Assign) { a.StrictTime = true })
		r.watermark(1500)
		r.passesTime(1500)
		r.produce("1200")
		r.prints("1200=1500")
		r.printsNothing("the watermark has not moved")
		r.watermark(1501)
		r.prints("fired:1200=1200")
	}},
	{"15.11", "the end of time keeps what data time has not passed, and the cut says what has fired", func(r *rig) {
		r.partitions(1)
		r.start("--state", "window", "--checkpoint-interval", "1000")
		r.assign(withDataTime)
		r.sendAt(1100, "a")
		r.await("the time 1100", func() bool { return r.time.newest[0] == 1100 })
		r.send(&holdfastv1.HostMessage_Watermark{Watermark: &holdfastv1.Watermark{FencingToken: r.token, TimeMs: endOfTime, DataTimeMs: new(int64(1000))}})
		r.prints("a@1000=1")
		r.passesTime(endOfTime)
		r.barrier(1)
		r.cuts(1, 1)
		r.want("15.11", "ended_through_ms", r.time.endedThrough, int64(1999))
		r.want("15.11", "the number of timers that wait for data time", len(r.time.timers), 1)
	}},
	{"16.4", "a window is revised until data time has passed it", func(r *rig) {
		r.partitions(1)
		r.start("--state", "window", "--checkpoint-interval", "1000")
		r.assign(withDataTime)
		r.sendAt(1100, "a")
		r.await("the time 1100", func() bool { return r.time.newest[0] == 1100 })
		r.send(&holdfastv1.HostMessage_Watermark{Watermark: &holdfastv1.Watermark{FencingToken: r.token, TimeMs: 5000, DataTimeMs: new(int64(1000))}})
		r.prints("a@1000=1")
		r.sendAt(1200, "a")
		r.prints("a@1000=2 (revision)")
		r.watermark(6000)
		r.passesTime(6000)
		r.sendAt(1300, "a")
		r.await("the time 1300", func() bool { return r.time.newest[0] == 1300 })
		r.printsNothing("the window is given up")
		r.barrier(1)
		r.await("CheckpointReady", func() bool { return r.ready[1] != nil })
		t := r.totalsOf(1, "counter")
		r.want("17.1", "late and revised", fmt.Sprint(t.GetLate(), t.GetRevised()), "1 1")
	}},
	{"17.1", "CheckpointReady has the totals of the cut", func(r *rig) {
		r.checkpointed()
		r.produce("a", "b")
		r.prints("a=1", "b=1")
		r.barrier(1)
		r.cuts(1, 2)
		t := r.totalsOf(1, "counter")
		r.want("17.1", "records in and out", fmt.Sprint(t.GetRecordsIn(), t.GetRecordsOut()), "2 2")
	}},
}

func withDataTime(a *holdfastv1.Assign) { a.DataTime = true }

// totalsOf returns what an operator had counted at a checkpoint.
func (r *rig) totalsOf(checkpoint uint64, uid string) *holdfastv1.OperatorTotals {
	for _, t := range r.ready[checkpoint].GetTotals() {
		if t.GetOperatorUid() == uid {
			return t
		}
	}
	return nil
}
