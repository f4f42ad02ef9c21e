package raftstore

import (
	"bytes"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// putting is a job whose output the hosts publish: one unit is published, a person
// has decided of the next, two wait, and one checkpoint is pending with a part of its output.
func (g *goldenLog) putting() {
	spec := goldenSpec("putting", 10_000)
	spec.Checkpoint.Directory = "file:///mnt/checkpoints"
	spec.Operators = append(spec.Operators, &holdfastv1.Operator{
		Uid: "sink", Parallelism: 1, Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "source", Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}},
		Sink: &holdfastv1.SinkSpec{
			Connector: "kafka", Topics: []string{"out"}, DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE,
			Properties: map[string]string{"bootstrap.servers": "127.0.0.1:9092"},
		},
	})
	g.must(goldenSubmit(spec, nil))
	st := g.discover("putting", true)
	sink := coordinator.SinkID("putting", "sink", 0)
	publish := func(expected uint64) uint64 {
		return g.must(&internalv1.Command{Command: &internalv1.Command_AssignPublishers{AssignPublishers: &internalv1.AssignPublishers{
			JobId: "putting", TimeMs: goldenTime,
			Targets: []*internalv1.PublisherTarget{{SinkId: sink, ExpectedToken: expected, NodeId: strings.Repeat("2", 32), Incarnation: "first of n2"}},
		}}}).FencingToken
	}
	record := func(r *internalv1.RecordSink) {
		r.JobId, r.SinkId, r.TimeMs = "putting", sink, goldenTime
		g.add(&internalv1.Command{Command: &internalv1.Command_RecordSink{RecordSink: r}})
	}
	first := publish(0)
	record(&internalv1.RecordSink{Token: first, What: &internalv1.RecordSink_Opened{Opened: true}})
	put := func(seq uint64) uint64 {
		n := g.begin("putting")
		g.must(&internalv1.Command{Command: &internalv1.Command_Ready{Ready: &internalv1.Ready{
			SubtaskId: st.id, FencingToken: st.token, Seq: seq, CheckpointId: n, TimeMs: goldenTime,
			Positions: []*holdfastv1.Position{{Topic: "in", NextOffset: int64(seq), LeaderEpoch: -1}},
		}}})
		g.ackOutput(st, n, 0, true, coordinator.OutputFile(st.token, n, st.id, 1), nil)
		return n
	}
	n := put(1)
	record(&internalv1.RecordSink{Token: first, What: &internalv1.RecordSink_Published{Published: n}})
	second := publish(first)
	record(&internalv1.RecordSink{Token: first, What: &internalv1.RecordSink_Published{Published: n}}) // refused
	put(2)
	record(&internalv1.RecordSink{Token: second, What: &internalv1.RecordSink_Problem{
		Problem: coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_SINK_MARKER_LOST, "no marker", "sink", sink, "topic", "out"),
	}})
	g.must(&internalv1.Command{Command: &internalv1.Command_ResolveSink{ResolveSink: &internalv1.ResolveSink{
		JobId: "putting", SinkId: sink, Published: true, RequestId: "resolve", TimeMs: goldenTime,
	}}})
	put(3)
	put(4)
	g.must(&internalv1.Command{Command: &internalv1.Command_DiscardOutput{DiscardOutput: &internalv1.DiscardOutput{
		JobId: "putting", SinkId: sink, Checkpoint: n + 3, Records: []uint64{2}, RequestId: "discard", TimeMs: goldenTime,
	}}})
	g.must(&internalv1.Command{Command: &internalv1.Command_RedirectSink{RedirectSink: &internalv1.RedirectSink{
		JobId: "putting", SinkId: sink, RequestId: "redirect", TimeMs: goldenTime,
		Spec: &holdfastv1.SinkSpec{
			Connector: "kafka", Topics: []string{"other"}, DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE,
			Properties: map[string]string{"bootstrap.servers": "127.0.0.1:9092"},
		},
	}}})
	n = g.begin("putting")
	g.ackOutput(st, n, 0, false, "", []byte("ab"))
	g.ackOutput(st, n, 0, false, "", []byte("ab")) // again
}

func (g *goldenLog) ackOutput(st goldenSubtask, checkpoint uint64, part uint32, last bool, file string, inline []byte) {
	g.must(&internalv1.Command{Command: &internalv1.Command_AckOutput{AckOutput: &internalv1.AckOutput{
		SubtaskId: st.id, FencingToken: st.token, CheckpointId: checkpoint, Part: part, Last: last, TimeMs: goldenTime,
		Outputs: []*internalv1.SinkOutputHandle{{OperatorUid: "sink", Records: 3, Content: &holdfastv1.StateHandle{
			File: file, Inline: inline, Size: 100, Sha256: bytes.Repeat([]byte{9}, 32), Name: "sink", Format: coordinator.OutputFormat,
		}}},
	}}})
}

// taking is a job that was restored with two sinks of others: one is finished.
func (g *goldenLog) taking() {
	sink := func(id string, last uint64) *holdfastv1.SinkSnapshot {
		return &holdfastv1.SinkSnapshot{
			Id: id, OperatorUid: "sink", Opened: true, Published: last - 2,
			Spec: &holdfastv1.SinkSpec{Connector: "kafka", Topics: []string{"out"}, DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE},
			Units: []*holdfastv1.OutputUnit{{
				CheckpointId: last, Prev: last - 2, Records: 2, Size: 9, Sha256: bytes.Repeat([]byte{8}, 32), SequenceSha256: bytes.Repeat([]byte{6}, 32),
				Content: &holdfastv1.Content{Handle: &holdfastv1.Content_File{File: &holdfastv1.FileHandle{Path: "output-1", Size: 9, Sha256: bytes.Repeat([]byte{8}, 32)}}},
			}},
		}
	}
	g.must(goldenSubmit(goldenSpec("taking", 10_000), &internalv1.Restore{
		From:           &holdfastv1.RestoreFrom{Path: "s3://bucket/savepoints/savepoint-2", OutputMode: holdfastv1.OutputMode_OUTPUT_MODE_TAKE_OVER},
		MetadataSha256: bytes.Repeat([]byte{7}, 32), CheckpointId: 41, JobId: "older", ClusterId: "elsewhere", BaseUrl: "s3://bucket/savepoints/savepoint-2",
		Sinks: []*holdfastv1.SinkSnapshot{sink("oldest/sink/0", 30), sink("older/sink/0", 41)},
	}))
	token := g.must(&internalv1.Command{Command: &internalv1.Command_AssignPublishers{AssignPublishers: &internalv1.AssignPublishers{
		JobId: "taking", TimeMs: goldenTime,
		Targets: []*internalv1.PublisherTarget{{SinkId: "oldest/sink/0", NodeId: strings.Repeat("2", 32), Incarnation: "first of n2"}},
	}}}).FencingToken
	g.must(&internalv1.Command{Command: &internalv1.Command_RecordSink{RecordSink: &internalv1.RecordSink{
		JobId: "taking", SinkId: "oldest/sink/0", Token: token, TimeMs: goldenTime, What: &internalv1.RecordSink_Published{Published: 30},
	}}})
}

// connecting is a node that advertises its connectors, and a job whose source and sink have traits.
func (g *goldenLog) connecting() {
	g.must(&internalv1.Command{Command: &internalv1.Command_RegisterNode{RegisterNode: &internalv1.RegisterNode{
		NodeId: strings.Repeat("c", 32), Name: "connecting", MinClusterVersion: 1, MaxClusterVersion: coordinator.MaxVersion,
		Incarnation: "first", StateBackends: []string{"memory"}, SourceConnectors: []string{"own"}, SinkConnectors: []string{"own"}, TimeMs: goldenTime,
	}}})
	spec := goldenSpec("connecting", 10_000)
	spec.Operators[0].Source = &holdfastv1.SourceSpec{Connector: "own", Topics: []string{"in"}, Traits: &holdfastv1.SourceTraits{Bounded: true}}
	spec.Operators = append(spec.Operators, &holdfastv1.Operator{
		Uid: "sink", Parallelism: 1, Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "source", Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}},
		Sink: &holdfastv1.SinkSpec{
			Connector: "own", Topics: []string{"out"}, DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE,
			Traits: &holdfastv1.SinkTraits{Gathered: true},
		},
	})
	g.must(goldenSubmit(spec, nil))
	g.discover("connecting", true)
}

// packing is a job with a gathered sink, whose first three units are packed and partly published.
func (g *goldenLog) packing() {
	const job, sink = "packing", "packing/sink/all"
	spec := goldenSpec(job, 10_000)
	spec.Checkpoint.Directory = "file:///mnt/checkpoints"
	spec.Operators = append(spec.Operators, &holdfastv1.Operator{
		Uid: "sink", Parallelism: 1, Inputs: []*holdfastv1.OperatorInput{{OperatorUid: "source", Partitioning: holdfastv1.Partitioning_PARTITIONING_FORWARD}},
		Sink: &holdfastv1.SinkSpec{Connector: "postgres", Topics: []string{"out"}, DeliveryGuarantee: holdfastv1.DeliveryGuarantee_DELIVERY_GUARANTEE_EXACTLY_ONCE},
	})
	g.must(goldenSubmit(spec, nil))
	st := g.discover(job, true)
	token := g.must(&internalv1.Command{Command: &internalv1.Command_AssignPublishers{AssignPublishers: &internalv1.AssignPublishers{
		JobId: job, TimeMs: goldenTime, MaxBacklogBytes: 1 << 30,
		Targets: []*internalv1.PublisherTarget{{SinkId: sink, NodeId: strings.Repeat("2", 32), Incarnation: "first of n2"}},
	}}}).FencingToken
	for seq := range uint64(4) {
		n := g.begin(job)
		g.must(&internalv1.Command{Command: &internalv1.Command_Ready{Ready: &internalv1.Ready{
			SubtaskId: st.id, FencingToken: st.token, Seq: seq + 1, CheckpointId: n, TimeMs: goldenTime, Positions: []*holdfastv1.Position{{Topic: "in", LeaderEpoch: -1}},
		}}})
		g.ackOutput(st, n, 0, true, coordinator.OutputFile(st.token, n, st.id, 1), nil)
	}
	units := g.f.machine.Packable(job, sink)
	pack := proto.CloneOf(units[2])
	pack.Prev, pack.Records, pack.Pack, pack.Content.GetFile().Path = 0, 9, &holdfastv1.Pack{Units: 3, IndexSize: 10}, coordinator.PackFile(token, 3, "x")
	for _, r := range []*internalv1.RecordSink{
		{What: &internalv1.RecordSink_Packed{Packed: pack}},
		{What: &internalv1.RecordSink_Published{Published: 2}, PublishedSequenceSha256: units[1].SequenceSha256, RejectedRows: 1},
	} {
		r.JobId, r.SinkId, r.Token, r.TimeMs = job, sink, token, goldenTime
		g.must(&internalv1.Command{Command: &internalv1.Command_RecordSink{RecordSink: r}})
	}
}
