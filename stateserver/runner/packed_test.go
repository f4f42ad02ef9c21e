package runner

import (
	"math"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

func TestPacker_AProgramReadsTheFieldsOfTheProto(t *testing.T) {
	var p packer
	for _, lengths := range [][]int32{{-1, 0, 63, 64, 8191, 8192, math.MaxInt32}, nil, make([]int32, 4096), {5}} {
		indexes := make([]uint32, len(lengths))
		for i := range indexes {
			indexes[i] = uint32(len(indexes) - 1 - i)
		}
		p.reset()
		sent := &simplev1.Call{Id: 7, Keys: p.column(&rounds.Column{Data: []byte("keys"), Lengths: lengths})}
		p.keyIndexes(sent, indexes)
		sent.States = []*simplev1.Column{p.column(&rounds.Column{Lengths: []int32{-1}})}
		wire, err := proto.Marshal(sent)
		got := &simplev1.Call{}
		if err != nil || proto.Unmarshal(wire, got) != nil {
			t.Fatalf("%d rows are no message: %v", len(lengths), err)
		}
		want := &simplev1.Call{Id: 7, Keys: &simplev1.Column{Data: []byte("keys"), Lengths: lengths}, KeyIndexes: indexes, States: []*simplev1.Column{{Lengths: []int32{-1}}}}
		if !proto.Equal(got, want) {
			t.Errorf("the call with %d rows is read as %.200v", len(lengths), got)
		}
	}
}
