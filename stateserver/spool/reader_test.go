package spool_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/spool"
)

func frames(tb testing.TB, batches ...*holdfastv1.OutputBatch) (out []byte) {
	tb.Helper()
	for _, b := range batches {
		var err error
		if out, err = spool.AppendFrame(out, b); err != nil {
			tb.Fatal(err)
		}
	}
	return out
}

func TestReader_ReadsWhatWasWritten(t *testing.T) {
	want := []*holdfastv1.OutputBatch{batch(2, []byte("ab")), {}, batch(1, make([]byte, 1<<20)), batch(5, nil)}
	r := spool.NewReader(iotest.OneByteReader(bytes.NewReader(frames(t, want...))))
	for i, w := range want {
		got, err := r.Next()
		if err != nil || !proto.Equal(got, w) {
			t.Fatalf("batch %d: %v", i, err)
		}
	}
	if _, err := r.Next(); !errors.Is(err, io.EOF) {
		t.Errorf("behind the last batch: %v, want io.EOF", err)
	}
}

func TestReader_CutOff(t *testing.T) {
	whole := frames(t, batch(2, []byte("ab")))
	for n := 1; n < len(whole); n++ {
		if _, err := spool.NewReader(bytes.NewReader(whole[:n])).Next(); !errors.Is(err, spool.ErrDamaged) {
			t.Errorf("%d of %d bytes: %v, want ErrDamaged", n, len(whole), err)
		}
	}
}

// TestReader_LongLie: a length is not taken for memory before there are bytes.
func TestReader_LongLie(t *testing.T) {
	lie := binary.LittleEndian.AppendUint32(nil, spool.MaxFrame)
	lie = append(lie, 0, 0, 0, 0, 1, 2, 3)
	n := testing.AllocsPerRun(10, func() {
		if _, err := spool.NewReader(bytes.NewReader(lie)).Next(); !errors.Is(err, spool.ErrDamaged) {
			t.Fatalf("got %v", err)
		}
	})
	if n > 20 {
		t.Errorf("%v allocations", n)
	}
	over := binary.LittleEndian.AppendUint32(nil, spool.MaxFrame+1)
	if _, err := spool.NewReader(bytes.NewReader(append(over, 0, 0, 0, 0))).Next(); !errors.Is(err, spool.ErrDamaged) {
		t.Errorf("a frame above the bound: %v", err)
	}
}

func TestReader_ErrorsOfTheSourceAreKept(t *testing.T) {
	away := errors.New("away")
	r := spool.NewReader(io.MultiReader(bytes.NewReader(frames(t, batch(1, nil))), iotest.ErrReader(away)))
	if _, err := r.Next(); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Next(); !errors.Is(err, away) || errors.Is(err, spool.ErrDamaged) {
		t.Errorf("got %v, want the error of the source", err)
	}
}

// FuzzReader takes any bytes as a unit. No bytes make the reader fall over, and what it
// takes is frames that read the same when they are written again.
func FuzzReader(f *testing.F) {
	f.Add([]byte{})
	f.Add(frames(f, batch(2, []byte("ab")), batch(1, nil)))
	f.Add(frames(f, &holdfastv1.OutputBatch{Headers: []*holdfastv1.OutputHeaders{{Record: 1, Headers: []*holdfastv1.OutputHeader{{Key: "k", Value: []byte("v")}}}}}))
	f.Add([]byte("\xff\xff\xff\xff\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, in []byte) {
		r := spool.NewReader(bytes.NewReader(in))
		for {
			b, err := r.Next()
			if errors.Is(err, io.EOF) {
				return
			}
			if err != nil {
				if !errors.Is(err, spool.ErrDamaged) {
					t.Fatalf("an error that is not ErrDamaged: %v", err)
				}
				return
			}
			_ = spool.CheckBatch(b, 2) // any answer will do
			again, err := spool.NewReader(bytes.NewReader(frames(t, b))).Next()
			if err != nil || !proto.Equal(again, b) {
				t.Fatalf("a batch that was read does not read the same again: %v", err)
			}
		}
	})
}

func TestCheckBatch_OnlyKafkaRefusesTimesBefore1970(t *testing.T) {
	b := &holdfastv1.OutputBatch{KeyLengths: []uint32{0, 0}, ValueLengths: []uint32{0, 0}, TimestampsMs: []int64{0, -1}}
	if err := spool.CheckBatch(b, 1); err != nil {
		t.Errorf("for any target: %v", err)
	}
	if err := spool.CheckKafkaTimes(b); err == nil || !strings.Contains(err.Error(), "record 1 has the timestamp -1") {
		t.Errorf("for Kafka: got %v, want a refusal of record 1", err)
	}
}

func TestCheckBatch(t *testing.T) {
	good := func() *holdfastv1.OutputBatch {
		return &holdfastv1.OutputBatch{
			KeyLengths: []uint32{2, 0, 1}, Keys: []byte("k"), ValueLengths: []uint32{0, 3, 1}, Values: []byte("vv"), TimestampsMs: []int64{0, 1, 2},
			Topics: []uint32{0, 1, 0}, Partitions: []int32{-1, 0, 7}, Headers: []*holdfastv1.OutputHeaders{{Record: 0}, {Record: 2}},
		}
	}
	if err := spool.CheckBatch(good(), 2); err != nil {
		t.Errorf("a good batch: %v", err)
	}
	if err := spool.CheckBatch(&holdfastv1.OutputBatch{}, 1); err != nil {
		t.Errorf("an empty batch: %v", err)
	}
	for _, tc := range []struct {
		name, want string
		spoil      func(*holdfastv1.OutputBatch)
	}{
		{"no value", "2 values for 3 records", func(b *holdfastv1.OutputBatch) { b.ValueLengths = b.ValueLengths[:2] }},
		{"keys too long", "key lengths add up to 1, but there are 2", func(b *holdfastv1.OutputBatch) { b.Keys = []byte("kk") }},
		{"values too short", "value lengths add up to 2, but there are 1", func(b *holdfastv1.OutputBatch) { b.Values = []byte("v") }},
		{"lengths that overflow", "value lengths add up to", func(b *holdfastv1.OutputBatch) { b.ValueLengths = []uint32{1<<32 - 1, 1<<32 - 1, 4} }},
		{"no timestamp", "2 timestamps for 3", func(b *holdfastv1.OutputBatch) { b.TimestampsMs = b.TimestampsMs[1:] }},
		{"some topics", "1 topics for 3 records", func(b *holdfastv1.OutputBatch) { b.Topics = b.Topics[:1] }},
		{"unknown topic", "goes to topic 2, but the sink has 2", func(b *holdfastv1.OutputBatch) { b.Topics[2] = 2 }},
		{"some partitions", "2 partitions for 3 records", func(b *holdfastv1.OutputBatch) { b.Partitions = b.Partitions[:2] }},
		{"no such partition", "partition -2", func(b *holdfastv1.OutputBatch) { b.Partitions[0] = -2 }},
		{"headers of none", "headers for record 3", func(b *holdfastv1.OutputBatch) { b.Headers[1].Record = 3 }},
		{"headers twice", "headers of record 0 come after those of record 0", func(b *holdfastv1.OutputBatch) { b.Headers[1].Record = 0 }},
	} {
		t.Run(tc.name, func(t *testing.T) {
			b := good()
			tc.spoil(b)
			if err := spool.CheckBatch(b, 2); err == nil || !strings.Contains(err.Error(), tc.want) {
				t.Errorf("got %v, want %q", err, tc.want)
			}
		})
	}
}
