package operator

import (
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"strings"

	"google.golang.org/grpc"

	"github.com/holdfast-io/holdfast/internal/grpccodec"
	"github.com/holdfast-io/holdfast/internal/grpctls"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// The functions of the plan, by their indexes.
const keyStep, countStep = 1, 2

// windowBytes is how far a node may be ahead: with a fixed window gRPC sends no pings to measure it. An answer fits into writeBytes.
const windowBytes, writeBytes = 4 << 20, 256 << 10

// plan returns the job of runJob.
func (c *counting) plan() *simplev1.Plan {
	source := &simplev1.KafkaSource{
		Topics: []string{c.topic}, Properties: map[string]string{"bootstrap.servers": c.servers}, Start: &simplev1.Offsets{Mode: "earliest-offset"},
	}
	counter := &simplev1.Function{States: []*simplev1.State{{Name: "count", Kind: simplev1.StateKind_STATE_KIND_VALUE, Type: "int64"}}}
	byKey := &simplev1.Input{Step: keyStep, Partitioning: simplev1.Partitioning_PARTITIONING_BY_KEY, KeyType: "string"}
	return &simplev1.Plan{
		JobName: c.job,
		Settings: map[string]string{
			"restart-strategy.type": "none", "state.backend.type": c.backend, "execution.checkpointing.dir": c.directory,
			"execution.checkpointing.interval": fmt.Sprintf("%d ms", c.interval.Milliseconds()), "execution.checkpointing.incremental": "true",
		},
		Steps: []*simplev1.Step{
			{Uid: "input", Kind: &simplev1.Step_KafkaSource{KafkaSource: source}},
			{Inputs: []*simplev1.Input{{}}, Kind: &simplev1.Step_Function{Function: &simplev1.Function{}}},
			{Uid: "counter", Inputs: []*simplev1.Input{byKey}, Kind: &simplev1.Step_Function{Function: counter}},
		},
	}
}

// runSimple is runJob in the simple mode, for what that mode costs by itself: the language is the same. It has one stream.
func (c *counting) runSimple(ctx context.Context) error {
	tls, err := grpctls.FromEnvironment(os.Getenv).Open()
	if err != nil {
		return err
	}
	address, _, _ := strings.Cut(os.Getenv("HOLDFAST_ADDRESS"), ",")
	conn, err := grpc.NewClient("passthrough:///"+address, grpc.WithTransportCredentials(tls.For(address)),
		grpc.WithStaticStreamWindowSize(windowBytes), grpc.WithStaticConnWindowSize(windowBytes), grpc.WithWriteBufferSize(writeBytes))
	if err != nil {
		return err
	}
	defer conn.Close()
	stream, err := simplev1.NewSimpleServiceClient(conn).Run(ctx, grpc.ForceCodecV2(grpccodec.Codec{}))
	if err != nil {
		return err
	}
	for next := (&simplev1.RunRequest{Message: &simplev1.RunRequest_Plan{Plan: c.plan()}}); err == nil; {
		if next != nil {
			_ = stream.Send(next) // Recv has the reason
		}
		var m *simplev1.RunResponse
		if m, err = stream.Recv(); err == nil {
			next, err = c.answer(m)
		}
	}
	return err
}

// answer is nil for a message that needs none.
func (c *counting) answer(m *simplev1.RunResponse) (_ *simplev1.RunRequest, err error) {
	call := m.GetCall()
	a := &simplev1.Answer{Id: call.GetId()}
	switch {
	case m.GetEnd() != nil:
		return nil, fmt.Errorf("the job has ended: %s", m.GetEnd().GetMessage())
	case m.GetHeartbeat() != nil:
		return &simplev1.RunRequest{Message: &simplev1.RunRequest_Heartbeat{}}, nil
	case call == nil:
		return nil, nil
	case call.GetKind() != simplev1.CallKind_CALL_KIND_RECORDS:
	case call.GetStep() == keyStep:
		a.Outputs = []*simplev1.Output{{Records: &simplev1.Records{Count: call.GetRecords().GetCount(), Keys: keysOf(call.GetRecords().GetValues())}}}
	case call.GetStep() == countStep:
		a.Changes = []*simplev1.Changes{counted(call)}
		err = c.span.add(int64(call.GetRecords().GetCount()))
	}
	return &simplev1.RunRequest{Message: &simplev1.RunRequest_Answer{Answer: a}}, err
}

func keysOf(values *simplev1.Column) *simplev1.Column {
	rest, n := values.GetData(), len(values.GetLengths())
	keys := &simplev1.Column{Data: make([]byte, 0, n*keyBytes), Lengths: make([]int32, n)}
	for i, length := range values.GetLengths() {
		value := rest[:max(length, 0)]
		key := value[:min(keyBytes, len(value))]
		keys.Data, keys.Lengths[i], rest = append(keys.Data, key...), int32(len(key)), rest[len(value):]
	}
	return keys
}

// counted adds the records of a call to the counts of their keys.
func counted(call *simplev1.Call) *simplev1.Changes {
	const size = 8
	rest, lengths := call.GetStates()[0].GetData(), call.GetStates()[0].GetLengths()
	keys, counts := make([]uint32, len(lengths)), make([]byte, size*len(lengths))
	for i, length := range lengths {
		keys[i], lengths[i] = uint32(i), size
		if length > 0 {
			rest = rest[copy(counts[size*i:], rest[:size]):]
		}
	}
	for _, i := range call.GetKeyIndexes() {
		binary.LittleEndian.PutUint64(counts[size*i:], binary.LittleEndian.Uint64(counts[size*i:])+1)
	}
	return &simplev1.Changes{KeyIndexes: keys, Values: &simplev1.Column{Data: counts, Lengths: lengths}}
}
