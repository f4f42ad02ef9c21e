package runner_test

import (
	"encoding/binary"
	"fmt"
	"testing"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// BenchmarkCounter counts 100,000 keys from the embedded Kafka, with a client that does as little as one can. It is for profiles: broker,
// node and client are one process. `holdfast bench count --client` measures separate processes.
func BenchmarkCounter(b *testing.B) {
	const records, keys = 1_000_000, 100_000
	c, broker := cluster(b, 1), newBroker(b, []string{"in"})
	broker.words("in", records, keys)
	for n := 0; b.Loop(); n++ {
		p := newProgram(b, broker.plan(fmt.Sprintf(`job_name: "bench-%d" steps { kafka_source { topics: "in" BROKER BOUNDED } }`, n)+counterSteps), nil)
		p.plan.Steps = p.plan.Steps[:3]
		p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
			switch {
			case call.Records == nil:
				return nil
			case uid == "key":
				return []*simplev1.Answer{{Outputs: []*simplev1.Output{{Records: &simplev1.Records{Count: call.Records.Count, Keys: call.Records.Values}}}}}
			}
			return []*simplev1.Answer{{Changes: []*simplev1.Changes{counted(call)}}}
		}
		p.set(interval, "1 s", "state.backend.type", "filesystem").finish(c)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/records, "ns/record")
}

func counted(call *simplev1.Call) *simplev1.Changes {
	old, n := call.States[0], len(call.Keys.Lengths)
	c := &simplev1.Changes{KeyIndexes: make([]uint32, n), Values: &simplev1.Column{Data: make([]byte, 8*n), Lengths: make([]int32, n)}}
	for i, length := range old.Lengths {
		c.KeyIndexes[i], c.Values.Lengths[i] = uint32(i), 8
		if length > 0 {
			old.Data = old.Data[copy(c.Values.Data[8*i:], old.Data[:8]):]
		}
	}
	for _, i := range call.KeyIndexes {
		binary.LittleEndian.PutUint64(c.Values.Data[8*i:], binary.LittleEndian.Uint64(c.Values.Data[8*i:])+1)
	}
	return c
}
