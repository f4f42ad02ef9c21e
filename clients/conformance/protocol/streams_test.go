//go:build full

package protocol

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// streams are section 3 up to rule 3.5.
var streams = slices.Concat([]scenario{
	{"3.1", "Hello names the slot, the same on every stream", func(r *rig) {
		r.launchAt([]string{"HOLDFAST_ADDRESS=" + r.host.Address, "HOLDFAST_PROCESS_ID=process"})
		r.submitted()
		first := r.connect(r.host)
		r.want("3.1", "protocol_version", first.GetProtocolVersion(), uint32(1))
		r.want("3.1", "process_id", first.GetProcessId(), "process")
		r.want("3.1", "job_id", first.GetJobId(), "job")
		r.want("3.1", "resume", fmt.Sprint(first.GetResume()), "<nil>")
		if n := len(first.GetInstanceId()); n < 1 || n > 64 {
			r.fail("3.1", "instance_id is %q", first.GetInstanceId())
		}
		for _, uid := range []string{"source", "counter"} {
			if !slices.Contains(first.GetOperatorUids(), uid) {
				r.fail("3.1", "operator_uids are %v, without %s", first.GetOperatorUids(), uid)
			}
		}
		r.breakStream()
		r.want("3.1", "the slot's instance_id on its next stream", r.reconnect().GetInstanceId(), first.GetInstanceId())
	}},
	{"3.1", "each slot has a stream, and an instance_id of its own", func(r *rig) {
		r.partitions(2)
		r.launch("--parallelism", "2")
		r.submitted()
		one, two := r.connect(r.host), r.connect(r.host)
		if one.GetInstanceId() == two.GetInstanceId() || one.GetProcessId() != two.GetProcessId() || one.GetProcessId() == "" {
			r.fail("3.1", "two slots of a process say %v and %v", one, two)
		}
	}},
	{"1", "HOLDFAST_JOB_NAME names the job, and HOLDFAST_TASK_SLOTS is the number of streams", func(r *rig) {
		r.launchAt([]string{"HOLDFAST_ADDRESS=" + r.host.Address, "HOLDFAST_JOB_NAME=other", "HOLDFAST_TASK_SLOTS=3"})
		r.want("1", "the job's name", r.submitted().GetSpec().GetName(), "other")
		for range 3 {
			r.want("1", "Hello.task_slots", r.connect(r.host).GetTaskSlots(), uint32(3))
		}
	}},
	{"3.2", "a stream that ends otherwise is opened anew", func(r *rig) {
		r.launch()
		r.submitted()
		for _, end := range []error{status.Error(codes.Unavailable, "away"), faketest.Status(codes.ResourceExhausted, "OVERLOADED"), nil} {
			r.accept(r.host)
			r.stream.End(end)
		}
		r.connect(r.host)
		r.assign()
		r.produce("a")
		r.prints("a=1")
	}},
	{"3.2", "a message that the transport refuses by its size ends the program", func(r *rig) {
		r.launch()
		r.submitted()
		r.accept(r.host)
		r.stream.End(status.Error(codes.ResourceExhausted, "received message larger than max"))
		r.exits(1)
	}},
	{"3.2", "JobEnded of a job that has ended ends the program", func(r *rig) {
		r.launch()
		r.submitted()
		r.accept(r.host)
		r.stream.JobEnded(holdfastv1.JobStatus_JOB_STATUS_FINISHED)
		r.exits(0)
	}},
	{"3.3", "heartbeats go out while user code runs", func(r *rig) {
		r.checkpointed()
		r.produce("hold:x")
		r.holds("x")
		before := r.stream.Heartbeats.Load()
		r.await("four heartbeats while user code runs", func() bool { return r.stream.Heartbeats.Load() > before+3 })
		r.op.Release("x")
		r.prints("hold:x=1")
	}},
	{"3.3", "a stream without echoes is left, and the attempt goes on", func(r *rig) {
		r.run()
		r.produce("a")
		r.prints("a=1")
		// The short timeout comes with the second stream, on which nothing has to get done.
		r.breakStream()
		r.asksToResume(r.accept(r.host))
		r.stream.StopEcho()
		w := r.welcome()
		w.HeartbeatIntervalMs, w.SessionTimeoutMs = 50, 500
		r.stream.Welcome(w)
		r.resume()
		r.resumes()
		r.produce("a")
		r.prints("a=2")
	}},
	{"3.4", "a resume does not wait for user code", func(r *rig) {
		r.checkpointed()
		r.produce("hold:x", "a")
		r.holds("x")
		r.breakStream()
		r.resumes()
		r.barrier(1)
		r.sync()
		r.op.Release("x")
		r.cuts(1, 1)
		r.prints("hold:x=1", "a=1")
	}},
	{"3.5", "the next stream goes to the next address that Welcome told", func(r *rig) {
		other := faketest.NewHost(r.t)
		r.launch("--checkpoint-interval", "1000")
		r.submitted()
		r.accept(r.host)
		w := r.welcome()
		w.Addresses = []string{r.host.Address, other.Address}
		r.stream.Welcome(w)
		r.assign()
		r.produce("a")
		r.prints("a=1")
		r.breakStream()
		r.asksToResume(r.connect(other))
		r.resume()
		r.produce("a")
		r.prints("a=2")
	}},
	{"3.5", "streams that end at once are not opened in a tight loop", func(r *rig) {
		r.launch()
		r.submitted()
		r.connect(r.host) // the second begins with the first stream, however late that comes
		n := 0
		r.stream.End(nil)
		for end := time.Now().Add(time.Second); time.Now().Before(end); {
			if s := r.host.Waiting(tick); s != nil {
				s.Welcome(r.welcome())
				s.End(nil)
				n++
			}
		}
		// One at once, and the others with 50 ms between them at least.
		if n > 2+int(time.Second/(50*time.Millisecond)) {
			r.fail("3.5", "%d streams were opened in a second", n)
		}
		r.connect(r.host)
		r.assign()
	}},
}, fatalStatuses())

// fatalStatuses are those of which another stream would end like the first one.
func fatalStatuses() (out []scenario) {
	for _, reason := range []string{"VERSION_NOT_SUPPORTED", "JOB_NOT_FOUND", "PROTOCOL_VIOLATION", "VALUE_TOO_LARGE"} {
		out = append(out, scenario{"3.2", reason + " ends the program", func(r *rig) {
			r.launch()
			r.submitted()
			r.accept(r.host)
			r.stream.End(faketest.Status(codes.FailedPrecondition, reason))
			r.exits(1)
		}})
	}
	return out
}
