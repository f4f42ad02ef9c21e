package relational

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/value"
)

// MemoryMaps implements Maps, and MemoryValues implements Values.
type (
	MemoryMaps   map[[2]string][]byte
	MemoryValues struct{ MemoryMaps }
)

func (MemoryMaps) Expect([]Ref) {}

func (m MemoryMaps) Get(key, field []byte) ([]byte, error) {
	return m[[2]string{string(key), string(field)}], nil
}

func (m MemoryMaps) Put(key, field, data []byte) {
	m[[2]string{string(key), string(field)}] = bytes.Clone(data)
	if data == nil {
		delete(m, [2]string{string(key), string(field)})
	}
}

func (m MemoryMaps) Scan(key []byte, visit func(field, data []byte) (bool, error)) error {
	return m.ScanAfter(key, nil, visit)
}

func (m MemoryMaps) ScanAfter(key, after []byte, visit func(field, data []byte) (bool, error)) error {
	for _, name := range slices.SortedFunc(maps.Keys(m), func(a, b [2]string) int { return strings.Compare(a[1], b[1]) }) {
		if name[0] != string(key) || after != nil && name[1] <= string(after) {
			continue
		}
		if more, err := visit([]byte(name[1]), m[name]); !more || err != nil {
			return err
		}
	}
	return nil
}

func (v MemoryValues) Get(key []byte) ([]byte, error) { return v.MemoryMaps.Get(key, nil) }

func (v MemoryValues) Put(key, data []byte) error {
	v.MemoryMaps.Put(key, nil, data)
	return nil
}

func TestLayouts_BehaveAsAMapAndLeaveNothing(t *testing.T) {
	for seed := range uint64(200) {
		fields, values := MemoryMaps{}, MemoryMaps{}
		ranges := &rangePacks{chain: &Chain{}, packs: fields, rest: fields}
		for _, l := range []layout{ranges, &sortedPacks{rest: fields, packs: fields, pages: fields}, &keyPacks{chain: &Chain{}, packs: MemoryValues{values}, large: fields}} {
			want := changeAtRandom(t, l, rand.New(rand.NewPCG(seed, 1)))
			got := map[string][]byte{}
			require.NoError(t, l.Scan(onlyKey, func(field, data []byte) (bool, error) {
				got[string(field)] = append(got[string(field)], data...)
				return true, l.put(onlyKey, field, nil, true)
			}))
			ranges.store()
			if !maps.EqualFunc(got, want, bytes.Equal) || len(fields)+len(values) > 0 {
				t.Fatalf("seed %d: %T has %d fields, want %d, and leaves %d", seed, l, len(got), len(want), len(fields)+len(values))
			}
		}
	}
}

// changeAtRandom returns the fields that the layout should have.
func changeAtRandom(t *testing.T, l layout, random *rand.Rand) map[string][]byte {
	want := map[string][]byte{}
	keys, longest := int64(1)<<random.IntN(10), 1<<random.IntN(14)
	for i := range 600 {
		field := value.AppendKey(nil, nil, value.Int(random.Int64N(2*keys)-keys))
		field = append(field, byte(random.IntN(8)))
		l.Expect([]Ref{{onlyKey, field}})
		old, err := l.Get(onlyKey, field)
		if !bytes.Equal(old, want[string(field)]) || err != nil {
			t.Fatalf("%T has %.9x in the field %x, want %.9x (%v)", l, old, field, want[string(field)], err)
		}
		delete(want, string(field))
		if random.IntN(3) > 0 {
			want[string(field)] = bytes.Repeat([]byte{byte(i)}, 1+random.IntN(longest))
		}
		require.NoError(t, l.put(onlyKey, field, want[string(field)], old != nil))
	}
	return want
}
