//go:build full

package protocol

import (
	"fmt"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// edges are section 14: the source, the counter and the sink are in chains of their own, as a node decides.
var edges = []scenario{
	{"14.1", "Hello says that chains may have edges", func(r *rig) {
		r.launch()
		r.submitted()
		r.want("14.1", "accepts_edges", r.connect(r.host).GetAcceptsEdges(), true)
	}},
	{"14.2", "a chain ends at an edge that leads out of it, and the next one begins there", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a", "b", "a"})
		r.printsNothing("and was not sent an input")
		r.input(3)
		r.prints("a=1", "b=1", "a=2")
	}},
	{"14.2", "one chain has inputs and outputs", func(r *rig) {
		r.start(exactlyOnce...)
		r.crosses([]string{"a", "b", "a"}, toSink)
		r.input(2)
		r.await("the output of an input", func() bool { return len(r.records) == 2 })
		r.barrier(1)
		r.readyAt(1, 2)
		r.input(1)
		r.await("the output of another input", func() bool { return len(r.records) == 3 })
		r.want("14.3", "the number of records before BarrierPassed", r.cutAt[1], 2)
		r.want("14.3", "the key where the partitioning is not by key", r.records[0].Key == nil, true)
	}},
	{"14.3", "records keep their timestamps", func(r *rig) {
		r.partitions(1)
		r.produce("a", "b")
		r.start("--checkpoint-interval", "1000")
		r.assign(toCounter)
		r.awaitCrossed("a", "b")
		for i, want := range r.broker.times {
			r.want("14.3", fmt.Sprintf("the timestamp of record %d", i), r.records[i].Timestamp.UnixMilli(), want)
		}
	}},
	{"14.3", "output of the records before a cut is sent before BarrierPassed", func(r *rig) {
		records, _, _ := many(200)
		r.start("--checkpoint-interval", "1000")
		r.assign(toCounter)
		for n := range uint64(20) {
			r.produce(records[10*n : 10*n+10]...)
			r.barrier(n + 1)
			r.await("CheckpointReady", func() bool { return r.ready[n+1] != nil }) // which is checked
		}
		r.awaitCrossed(records...)
	}},
	{"14.3", "output without an answer stays within the window", func(r *rig) {
		r.limits.OutputsInFlight = 1
		r.start("--checkpoint-interval", "1000")
		r.assign(toCounter)
		r.holdOutput = true
		r.produce("a")
		r.awaitCrossed("a")
		r.produce("b")
		r.sync()
		r.quiet(func() string { return "" }) // more than the window is told by the host
		r.barrier(1)
		r.cuts(1, 1)
		r.keep()
		r.awaitCrossed("a", "b")
	}},
	{"14.3", "an attempt with edges ends with its stream", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a", "b"})
		for _, change := range []func(*holdfastv1.Assign){fromSource, toCounter} {
			r.breakStream()
			r.want("14.3", "Hello.resume", fmt.Sprint(r.reconnect().GetResume()), "<nil>")
			r.assign(change)
		}
		r.awaitCrossed("a", "b")
	}},
	{"14.8", "records say from which record of a source they come", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.assign(toCounter)
		r.produce("a", "b", "a")
		r.awaitCrossed("a", "b", "a")
		for i, o := range r.origins {
			r.want("14.8", fmt.Sprintf("the origin of record %d", i), comesFrom(o), fmt.Sprintf("source %s[0]@%d", inputTopic, i))
		}
	}},
	{"14.8", "a failure names the record of the source", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a", "fail:reason"})
		r.failing = true
		r.input(2)
		r.await("Failed", func() bool { return r.failure != nil })
		m := r.failure.GetError().GetMetadata()
		r.want("14.8", "the metadata", fmt.Sprintf("%s %s[%s]@%s", m["source"], m["topic"], m["partition"], m["offset"]), comesFrom(r.crossed.origins[1]))
	}},
	{"14.8", "the record in hand is named by that of the source", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a"}, func(a *holdfastv1.Assign) { a.ReportRecords = true })
		r.stream.StopEcho()
		r.input(1)
		r.await("the record in a heartbeat", func() bool { return r.stream.Heartbeat.Load().GetInHand() != nil })
		r.want("14.8", "in_hand", comesFrom(r.stream.Heartbeat.Load().GetInHand()), comesFrom(r.crossed.origins[0]))
		r.printsNothing("and the host had not answered the heartbeat with its record")
		r.stream.Echo()
		r.prints("a=1")
	}},
	{"14.4", "inputs are processed in their order, and answered", func(r *rig) {
		records, once, _ := many(60)
		r.start("--checkpoint-interval", "1000")
		r.crosses(records)
		for n := range 10 {
			r.input(n + 1)
		}
		r.prints(once[:55]...)
		r.processes(10)
	}},
	{"14.4", "an input is answered once all of it is processed", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a", "b", "hold:x"})
		r.input(1)
		r.input(2)
		r.holds("x")
		r.processes(1)
		r.quiet(func() string {
			if r.in.processed > 1 {
				return "an input is answered whose last record is in hand"
			}
			return ""
		})
		r.op.Release("x")
		r.processes(2)
	}},
	{"14.5", "the cut is after the record in hand, and before inputs that wait", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a", "hold:x", "b", "c"})
		r.input(3)
		r.input(1)
		r.holds("x")
		r.barrier(1)
		r.sync()
		r.op.Release("x")
		r.readyAt(1, 2)
		r.prints("a=1", "hold:x=1", "b=1", "c=1")
		r.processes(2)
		r.barrier(2)
		r.readyAt(2, 4)
	}},
	{"14.5", "a subtask without any input answers barriers", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a"})
		r.barrier(1)
		r.readyAt(1, 0)
	}},
	{"14.6", "Input.last is the end of the input", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a", "b"})
		r.input(2)
		r.prints("a=1", "b=1")
		r.quiet(func() string {
			if len(r.ends) > 0 {
				return "EndOfInput came before Input.last"
			}
			return ""
		})
		r.input(0, true)
		r.endsAt(2)
	}},
	{"14.6", "the last input may have records", func(r *rig) {
		r.start("--checkpoint-interval", "1000")
		r.crosses([]string{"a", "hold:x"})
		r.input(2, true)
		r.holds("x")
		r.quiet(func() string {
			if len(r.ends) > 0 {
				return "EndOfInput came before the last record was processed"
			}
			return ""
		})
		r.op.Release("x")
		r.endsAt(2)
	}},
	{"14.6", "a bounded source says that it is at its end after its last output", func(r *rig) {
		r.partitions(1)
		r.produce("a", "b", "a")
		r.start("--bounded", "--checkpoint-interval", "1000")
		r.assign(func(a *holdfastv1.Assign) { a.Splits[0].StopOffset = new(int64(3)) }, toCounter)
		r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
		r.want("14.6", "the number of records before EndOfInput", len(r.records), 3)
		r.barrier(1)
		r.cuts(1, 3)
		r.complete(1)
		r.await("Finished", func() bool { return r.finished != nil })
	}},
}

func comesFrom(p *holdfastv1.RecordPlace) string {
	return fmt.Sprintf("%s %s[%d]@%d", p.GetOperatorUid(), p.GetTopic(), p.GetPartition(), p.GetOffset())
}

// endsAt brings an attempt with inputs from the end of its input to its own.
func (r *rig) endsAt(records int) {
	r.t.Helper()
	r.await("EndOfInput", func() bool { return len(r.ends) > 0 })
	r.barrier(1)
	r.readyAt(1, records)
	r.notFinished("no checkpoint is complete")
	r.complete(1)
	r.await("Finished", func() bool { return r.finished != nil })
}

// readyAt waits for a checkpoint of a chain with inputs, and for its cut behind so many records.
func (r *rig) readyAt(n uint64, records int) {
	r.t.Helper()
	r.await(fmt.Sprintf("CheckpointReady{%d}", n), func() bool { return r.ready[n] != nil })
	r.want("14.5", fmt.Sprintf("the number of records before the cut of checkpoint %d", n), r.in.cut, records)
}
