package coordinator

import (
	"crypto/sha256"

	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// publishedSink returns a sink whose output the hosts publish.
func publishedSink(topics ...string) *holdfastv1.SinkSpec {
	return &holdfastv1.SinkSpec{Connector: "kafka", Topics: topics, DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE}
}

// WithSink puts such a sink behind the counter of a job.
func WithSink(s *holdfastv1.JobSpec) *holdfastv1.JobSpec {
	addSink(s, publishedSink("out"))
	return s
}

// InlineOutput is output in the log.
func InlineOutput(uid string, records uint64, content string) *internalv1.SinkOutputHandle {
	sum := sha256.Sum256([]byte(content))
	return &internalv1.SinkOutputHandle{OperatorUid: uid, Records: records, Content: &holdfastv1.StateHandle{
		Name: uid, Format: OutputFormat, Size: uint64(len(content)), Sha256: sum[:], Inline: []byte(content)}}
}

// fileOutput is output in a file of the storage.
func fileOutput(uid string, records uint64, name, content string) *internalv1.SinkOutputHandle {
	o := InlineOutput(uid, records, content)
	o.Content.File, o.Content.Inline = name, nil
	return o
}

// AckOutput returns the whole output of a subtask in one part.
func AckOutput(subtask, token, n uint64, outputs ...*internalv1.SinkOutputHandle) *internalv1.Command {
	return outputPart(subtask, token, n, 0, true, outputs...)
}

func outputPart(subtask, token, n uint64, part uint32, last bool, outputs ...*internalv1.SinkOutputHandle) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_AckOutput{AckOutput: &internalv1.AckOutput{
		SubtaskId: subtask, FencingToken: token, CheckpointId: n, Part: part, Last: last, Outputs: outputs}}}
}

func assignPublishers(job string, targets ...*internalv1.PublisherTarget) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_AssignPublishers{AssignPublishers: &internalv1.AssignPublishers{JobId: job, Targets: targets}}}
}

func publisher(sink string, token uint64, node, incarnation string) *internalv1.PublisherTarget {
	return &internalv1.PublisherTarget{SinkId: sink, ExpectedToken: token, NodeId: node, Incarnation: incarnation}
}

func recordSink(job, sink string, token uint64) *internalv1.RecordSink {
	return &internalv1.RecordSink{JobId: job, SinkId: sink, Token: token}
}

func sinkCommand(r *internalv1.RecordSink) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_RecordSink{RecordSink: r}}
}

func sinkOpened(job, sink string, token uint64) *internalv1.Command {
	r := recordSink(job, sink, token)
	r.What = &internalv1.RecordSink_Opened{Opened: true}
	return sinkCommand(r)
}

func SinkPublished(job, sink string, token, n uint64) *internalv1.Command {
	r := recordSink(job, sink, token)
	r.What = &internalv1.RecordSink_Published{Published: n}
	return sinkCommand(r)
}

func sinkClosed(job, sink string, token uint64) *internalv1.Command {
	r := recordSink(job, sink, token)
	r.What = &internalv1.RecordSink_Closed{Closed: true}
	return sinkCommand(r)
}

func sinkProblem(job, sink string, token uint64, reason holdfastv1.ErrorReason) *internalv1.Command {
	r := recordSink(job, sink, token)
	r.What = &internalv1.RecordSink_Problem{Problem: Failure(reason, "the marker is gone")}
	return sinkCommand(r)
}

func resolveSink(job, sink string, published bool, request string) *internalv1.Command {
	return &internalv1.Command{Command: &internalv1.Command_ResolveSink{ResolveSink: &internalv1.ResolveSink{
		JobId: job, SinkId: sink, Published: published, RequestId: request}}}
}

// addSink puts an operator after the counter.
func addSink(s *holdfastv1.JobSpec, k *holdfastv1.SinkSpec) {
	s.Operators = append(s.Operators, &holdfastv1.Operator{Uid: "sink", Parallelism: s.Operators[1].Parallelism, Sink: k,
		Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "counter", Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}}})
}
