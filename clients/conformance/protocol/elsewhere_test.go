//go:build full

package protocol

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc/codes"

	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// elsewhere are the rules of jobs of several programs: how one attaches, and what crosses between them.
var elsewhere = []scenario{
	{"1", "a program attaches to a job, and waits until there is one", func(r *rig) {
		var calls atomic.Int64
		r.host.Attached = func(w *holdfastv1.AttachRequest) (*holdfastv1.AttachResponse, error) {
			if calls.Add(1) < 2 {
				return &holdfastv1.AttachResponse{WaitsFor: "there is no job"}, nil
			}
			return wants(w, "job"), nil
		}
		r.launch("--part", "function")
		hello := r.connect(r.host)
		r.want("1", "Hello.job_id", hello.GetJobId(), "job")
		r.want("1", "Hello.operator_uids", strings.Join(hello.GetOperatorUids(), " "), "counter")
		r.want("14.1", "accepts_edges", hello.GetAcceptsEdges(), true)
	}},
	{"1", "an attached program says what its function takes, puts out and keeps", func(r *rig) {
		w := r.attached()
		c := w.GetOperators()[0]
		r.want("1", "the job", w.GetJob(), "conformance")
		r.want("1", "the operator", fmt.Sprint(c.GetUid(), " ", c.GetTypes().GetInputType(), " ", c.GetTypes().GetOutputType(), " ", len(c.GetStates())), "counter string string 1")
	}},
	{"1", "a function of other types ends the program with status 78", func(r *rig) {
		r.host.Attached = func(*holdfastv1.AttachRequest) (*holdfastv1.AttachResponse, error) {
			return nil, faketest.Status(codes.InvalidArgument, "INVALID_JOB_SPEC")
		}
		r.launch("--part", "function")
		r.exits(78)
	}},
	{"1", "another generation of the job gets streams, too", func(r *rig) {
		var calls atomic.Int64
		r.host.Attached = func(w *holdfastv1.AttachRequest) (*holdfastv1.AttachResponse, error) {
			return wants(w, []string{"job", "next"}[:min(calls.Add(1), 2)]...), nil
		}
		r.launch("--part", "function")
		r.want("1", "Hello.job_id", r.connect(r.host).GetJobId(), "job")
		first := r.stream
		r.want("1", "Hello.job_id", r.connect(r.host).GetJobId(), "next")
		first.End(faketest.Status(codes.Unavailable, "SUPERSEDED"))
		r.quiet(func() string {
			if r.op.Ended() {
				return "the operator ended with the generation that was replaced"
			}
			return ""
		})
	}},
	{"14.9", "the program of the job names no operator of another one, and sends it values and keys as state has them", func(r *rig) {
		r.launch("--part", "graph", "--checkpoint-interval", "1000")
		r.submitted()
		c := operatorOf(r, "counter")
		r.want("14.9", "the types", fmt.Sprint(c.GetElsewhere().GetInputType(), " ", c.GetElsewhere().GetOutputType(), " ", c.GetInputs()[0].GetKeyType()), "string string string")
		if hello := r.connect(r.host); slices.Contains(hello.GetOperatorUids(), "counter") {
			r.fail("14.9", "Hello names the operator %q of another program", "counter")
		}
		r.assign(toCounter)
		r.produce("é", "pair:a:b")
		r.await("the records", func() bool { return len(r.records) == 2 })
		for i, want := range []string{"é é", "a pair:a:b"} {
			r.want("14.9", fmt.Sprintf("key and value of record %d", i), fmt.Sprintf("%s %s", r.records[i].Key, r.records[i].Value), want)
		}
	}},
	{"14.9", "an attached function has the keys of the other program, and its state by them", func(r *rig) {
		w := r.attached("--state", "value")
		r.spec = &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "counter", States: w.GetOperators()[0].GetStates()}}}
		r.assign(fromSource, toSink)
		r.crossed.records = []string{"pair:a:1", "pair:a:2", "b"}
		for i, record := range r.crossed.records {
			key, _, _ := strings.Cut(strings.TrimPrefix(record, "pair:"), ":")
			r.crossed.columns = append(r.crossed.columns, sink.Record{Key: []byte(key), Value: []byte(record)})
			r.crossed.origins = append(r.crossed.origins, &holdfastv1.RecordPlace{OperatorUid: "source", Topic: inputTopic, Offset: int64(i)})
		}
		r.input(3)
		r.await("the results", func() bool { return len(r.records) == 3 })
		for i, want := range []string{"pair:a:1=1", "pair:a:2=2", "b=1"} {
			r.want("14.9", fmt.Sprintf("the value of result %d", i), string(r.records[i].Value), want)
			r.want("14.9", fmt.Sprintf("the key of result %d is null", i), r.records[i].Key == nil, true)
		}
		r.barrier(1)
		r.readyAt(1, 3)
	}},
}

// wants answers a program that generations of the job want its functions.
func wants(w *holdfastv1.AttachRequest, ids ...string) *holdfastv1.AttachResponse {
	out := &holdfastv1.AttachResponse{}
	for i, id := range ids {
		job := &holdfastv1.AttachedJob{JobId: id, Generation: uint32(i + 1), Streams: 1}
		for _, o := range w.GetOperators() {
			job.Operators = append(job.Operators, &holdfastv1.Operator{
				Uid: o.GetUid(), Elsewhere: o.GetTypes(), States: o.GetStates(),
				Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "source", Partitioning: holdfastv1.Partitioning_PARTITIONING_HASH, KeyType: "string"}},
			})
		}
		out.Jobs = append(out.Jobs, job)
	}
	return out
}

// attached starts the counter alone, and returns with its stream what it asks for.
func (r *rig) attached(args ...string) *holdfastv1.AttachRequest {
	r.t.Helper()
	asked := make(chan *holdfastv1.AttachRequest, 1)
	r.host.Attached = func(w *holdfastv1.AttachRequest) (*holdfastv1.AttachResponse, error) {
		select {
		case asked <- w:
		default:
		}
		return wants(w, "job"), nil
	}
	r.launch(append([]string{"--part", "function"}, args...)...)
	r.connect(r.host)
	return <-asked
}
