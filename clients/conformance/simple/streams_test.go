//go:build full

package simple

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// streams are rules S3 to S5.
var streams = slices.Concat([]scenario{
	{"S3", "heartbeats are answered while user code runs", func(r *rig) {
		r.run()
		r.whileHeld("x", func() {
			for range 3 {
				r.heartbeat(&simplev1.Heartbeat{})
			}
		})
		r.feed("hold:x")
		r.prints("hold:x=1")
	}},
	{"S3", "a stream on which nothing comes is given up", func(r *rig) {
		r.start()
		r.stream.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Heartbeat{Heartbeat: &simplev1.Heartbeat{TimeoutMs: 300}}})
		r.connect(r.node)
		r.counts()
	}},
	{"S3", "a Log goes to the program's log", func(r *rig) {
		r.start()
		for _, level := range []string{"INFO", "WARN", "ERROR"} {
			text := fmt.Sprintf("100%% of {0} at the level %s", level) // no pattern to a logger
			r.stream.send(&simplev1.RunResponse{Message: &simplev1.RunResponse_Log{Log: &simplev1.Log{Level: level, Text: text}}})
			r.logs(text)
		}
		r.prints()
	}},
	{"S3", "the file of readiness is there while the node says so, also without a stream", func(r *rig) {
		path := filepath.Join(r.t.TempDir(), "ready")
		there := func() bool { _, err := os.Stat(path); return err == nil }
		r.launch([]string{"HOLDFAST_READY_FILE=" + path})
		r.connect(r.node)
		r.want("whether the file is there at first", there(), false)
		r.heartbeat(&simplev1.Heartbeat{Ready: true})
		r.await("the file", there)
		r.breakStream()
		r.accept(r.node)
		r.want("whether the file is there after the stream broke", there(), true)
		r.heartbeat(&simplev1.Heartbeat{})
		r.await("the file to go", func() bool { return !there() })
	}},
	{"S3", "somebody else's file at the path of the file of readiness is left alone", func(r *rig) {
		path := filepath.Join(r.t.TempDir(), "notes")
		if err := os.WriteFile(path, []byte("mine"), 0o600); err != nil {
			r.t.Fatal(err)
		}
		r.launch([]string{"HOLDFAST_READY_FILE=" + path})
		r.connect(r.node)
		r.logs("is not an empty file")
		r.heartbeat(&simplev1.Heartbeat{Ready: true})
		r.end(&simplev1.End{ExitStatus: 1, Reason: "STOPPED", Message: "stopped"})
		r.exits(1)
		left, _ := os.ReadFile(path)
		r.want("the contents of the file", string(left), "mine")
	}},
	{"S4", "SIGTERM sends Stop, and calls are answered until End", func(r *rig) {
		r.run()
		r.op.Terminate()
		r.await("Stop", func() bool { return r.stream.stops.Load() > 0 })
		r.feed("a")
		r.prints("a=1")
		r.close()
		r.end(&simplev1.End{ExitStatus: 1, Reason: "STOPPED", Message: "stopped"})
		r.exits(1)
	}},
	{"S4", "SIGTERM without a stream ends the program with status 1", func(r *rig) {
		// A node that is gone. The stream before shows that the process has got as far as its handler of signals.
		r.start()
		r.node.stop()
		r.quiet()
		r.op.Terminate()
		r.exits(1)
	}},
	{"S5", "the next stream has the same plan, with the newest ticket", func(r *rig) {
		r.start()
		first := r.plan
		for i, end := range []error{status.Error(codes.Unavailable, "away"), status.Error(codes.ResourceExhausted, "busy"), status.Error(codes.Internal, "broken"), nil} {
			first.Ticket = []byte{0xff, 0, byte(i)}
			r.heartbeat(&simplev1.Heartbeat{Ticket: []byte("older")})
			r.heartbeat(&simplev1.Heartbeat{Ticket: first.Ticket})
			r.stream.end(end)
			r.accept(r.node)
			r.want("the ticket", r.plan.GetTicket(), first.Ticket)
			r.want("whether the plan is the same", proto.Equal(r.plan, first), true)
		}
		r.heartbeat(&simplev1.Heartbeat{})
		r.counts()
	}},
	{"S5", "the next stream goes to another address that a heartbeat has named", func(r *rig) {
		other := newNode(r.t, "127.0.0.1:0")
		r.start()
		r.heartbeat(&simplev1.Heartbeat{Addresses: []string{r.node.address, other.address}})
		r.node.stop()
		r.connect(other)
		r.counts()
	}},
	{"S5", "a call that was open is not answered on the next stream", func(r *rig) {
		r.run()
		r.whileHeld("x", func() {
			r.breakStream()
			r.quiet()
			r.op.Release("x")
			r.connect(r.node)
		})
		r.feed("hold:x")
		r.counts()
	}},
	{"S5", "streams that end at once are not opened in a tight loop", func(r *rig) {
		r.start()
		r.stream.end(nil)
		n := 0
		for end := time.Now().Add(time.Second); time.Now().Before(end); r.serve() {
			for ; len(r.node.streams) > 0; n++ {
				(<-r.node.streams).end(nil)
			}
		}
		if n > 2+int(time.Second/(50*time.Millisecond)) {
			r.fail("S5", "%d streams were opened in a second", n)
		}
		r.connect(r.node)
	}},
}, ends(), refusals())

// whileHeld does something while the next call of the counter has the record hold:NAME in hand.
func (r *rig) whileHeld(name string, do func()) {
	r.meanwhile = func() {
		r.await("the record hold:"+name, func() bool { return r.op.Held(name) })
		do()
		r.op.Release(name)
	}
}

// counts shows that a new attempt works.
func (r *rig) counts() {
	r.t.Helper()
	r.open()
	r.feed("a")
	r.prints("a=1")
}

func ends() (out []scenario) {
	for _, e := range []*simplev1.End{
		{JobStatus: "FINISHED"},
		{ExitStatus: 1, JobStatus: "CANCELED", Message: "somebody has cancelled it"},
		{ExitStatus: 78, Reason: "INVALID_JOB_SPEC", Message: "it can never run"},
	} {
		out = append(out, scenario{"S4", fmt.Sprintf("End ends the program with status %d", e.GetExitStatus()), func(r *rig) {
			r.run()
			r.end(e)
			r.exits(int(e.GetExitStatus()))
			r.logs(e.GetMessage())
			r.want("the number of streams after End", len(r.node.streams), 0)
		}})
	}
	return out
}

func refusals() (out []scenario) {
	for name, code := range map[string]codes.Code{"UNAUTHENTICATED": codes.Unauthenticated, "PERMISSION_DENIED": codes.PermissionDenied, "UNIMPLEMENTED": codes.Unimplemented} {
		out = append(out, scenario{"S5", name + " ends the program with status 78", func(r *rig) {
			r.launch(nil)
			r.accept(r.node)
			r.stream.end(status.Error(code, "from the test"))
			r.exits(78)
		}})
	}
	return out
}
