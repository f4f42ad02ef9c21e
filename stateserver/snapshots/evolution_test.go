package snapshots

import (
	"bytes"
	"encoding/binary"
	"errors"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/backend"
)

const takenMs, restoredMs = 1_000_000, 5_000_000

// part is a value, an element or an entry, before it is bytes.
type part struct {
	atMs    int64
	version uint32
	key     string
	number  int64
	text    string
}

// write makes the stored bytes of parts, by docs/internals/protocol.md alone.
func write(d *holdfastv1.StateDescriptor, parts []part) (out []byte) {
	le := binary.LittleEndian
	for _, p := range parts {
		if d.Ttl != nil {
			out = le.AppendUint64(out, uint64(p.atMs))
		}
		value := []byte(p.text)
		typ := d.Type
		for _, m := range d.Migrates {
			if m.TypeVersion == p.version {
				typ = m.Type
			}
		}
		switch typ {
		case "int64":
			value = le.AppendUint64(nil, uint64(p.number))
		case "float64":
			value = le.AppendUint64(nil, math.Float64bits(float64(p.number)))
		}
		if len(d.Migrates) > 0 {
			value = append(le.AppendUint32(nil, p.version), value...)
		}
		switch d.Kind {
		case holdfastv1.StateKind_STATE_KIND_MAP:
			out = append(le.AppendUint32(out, uint32(len(p.key))), p.key...)
			fallthrough
		case holdfastv1.StateKind_STATE_KIND_LIST:
			out = le.AppendUint32(out, uint32(len(value)))
		}
		out = append(out, value...)
	}
	return out
}

// Whatever of TTL, width and migrations changes, a value is the same in the job as it was in the snapshot.
func TestEvolution_Property(t *testing.T) {
	rng := rand.New(rand.NewPCG(21, 6))
	numbers := []int64{0, -1, 1 << 53, 1<<53 + 1, math.MinInt64, math.MaxInt64}
	for range 20_000 {
		kind := []holdfastv1.StateKind{holdfastv1.StateKind_STATE_KIND_VALUE, holdfastv1.StateKind_STATE_KIND_LIST, holdfastv1.StateKind_STATE_KIND_MAP}[rng.IntN(3)]
		was := &holdfastv1.StateDescriptor{Kind: kind, Type: []string{"int64", "string"}[rng.IntN(2)], TypeVersion: 2}
		now := &holdfastv1.StateDescriptor{Kind: kind, Type: was.Type, TypeVersion: 2}
		if was.Type == "int64" && rng.IntN(2) == 0 {
			now.Type = "float64"
		}
		if rng.IntN(2) == 0 {
			was.Ttl = &holdfastv1.StateTtl{TtlMs: 100}
		}
		if rng.IntN(2) == 0 {
			now.Ttl = &holdfastv1.StateTtl{TtlMs: 7}
		}
		if rng.IntN(2) == 0 {
			was.Migrates = []*holdfastv1.MigratedType{{TypeVersion: 1, Type: "string"}}
		}
		if was.Migrates != nil || rng.IntN(2) == 0 {
			now.Migrates = []*holdfastv1.MigratedType{{TypeVersion: 0, Type: "json"}, {TypeVersion: 1, Type: "string"}}
		}
		n := 1
		if kind != holdfastv1.StateKind_STATE_KIND_VALUE {
			n += rng.IntN(4)
		}
		var parts, left []part
		for i := range n {
			p := part{atMs: takenMs - rng.Int64N(200), version: 2, key: string(rune('a' + i)), number: numbers[rng.IntN(len(numbers))], text: "text"[:rng.IntN(5)]}
			if was.Migrates != nil {
				p.version -= uint32(rng.IntN(2))
			}
			parts = append(parts, p)
			if was.Ttl != nil && now.Ttl == nil && p.atMs+100 <= takenMs {
				continue
			}
			if was.Ttl == nil {
				p.atMs = restoredMs
			}
			left = append(left, p)
		}
		stored, want := write(was, parts), write(now, left)
		e := NewEvolution(was, now, takenMs, restoredMs)
		if e == nil {
			if !bytes.Equal(stored, want) {
				t.Fatalf("%v to %v: %x stays, and %x is right", was, now, stored, want)
			}
			continue
		}
		got, found, err := e.Stored(stored)
		if err != nil || found != (len(left) > 0) || !bytes.Equal(got, want) {
			t.Fatalf("%v to %v: %x became %x (%t, %v), and %x is right", was, now, stored, got, found, err, want)
		}
		if _, _, err := e.Stored(stored[:rng.IntN(len(stored)+1)]); err != nil && !errors.Is(err, backend.ErrDamaged) {
			t.Fatalf("a truncated value: %v", err)
		}
	}
}

func TestEvolveOperatorStates(t *testing.T) {
	was := &holdfastv1.OperatorStateDescriptor{Name: "s", Mode: holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_UNION, Type: "int64"}
	now := &holdfastv1.OperatorStateDescriptor{Name: "s", Mode: was.Mode, Type: "float64"}
	one := &holdfastv1.OperatorStates{States: []*holdfastv1.OperatorStateContent{
		{OperatorUid: "op", State: was, Content: []byte{8, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0}},
		{OperatorUid: "other", State: was, Content: []byte{8, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0, 0}},
	}}
	declared := []coordinator.DeclaredOperatorState{{OperatorUID: "op", Descriptor: now}}
	if err := EvolveOperatorStates([]*holdfastv1.OperatorStates{nil, one}, declared); err != nil {
		t.Fatal(err)
	}
	if got, want := one.States[0].Content, []byte{8, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xf0, 0x3f}; !bytes.Equal(got, want) {
		t.Errorf("got %x, want %x", got, want)
	}
	if one.States[1].Content[4] != 1 {
		t.Error("another operator's state was changed")
	}
}
