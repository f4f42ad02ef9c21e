package relational

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
)

// pageHost has the states of one forest, and counts the bytes that are written to them.
type pageHost struct {
	Host
	states  map[string]MemoryMaps
	room    int
	written int
}

type countedValues struct {
	MemoryValues
	host *pageHost
}

func (v countedValues) Put(key, data []byte) error {
	v.host.written += len(data)
	return v.MemoryValues.Put(key, data)
}

func newPageHost(room int) *pageHost {
	return &pageHost{states: map[string]MemoryMaps{pagesState: {}, deltasState: {}}, room: room}
}

func (h *pageHost) Values(_ int, name string) (Values, error) {
	return countedValues{MemoryValues{h.states[name]}, h}, nil
}

func (*pageHost) KeyGroups() KeyGroups { return KeyGroups{End: 2, Total: 2} }
func (h *pageHost) BufferBytes() int   { return h.room }
func (*pageHost) Need(int) error       { return nil }
func (*pageHost) MakeRoom() error      { return nil }

// open returns a forest that has nothing in memory.
func (h *pageHost) open(t *testing.T) *forest {
	f, err := (&node{chain: &Chain{host: h}}).forest(0)
	require.NoError(t, err)
	return f
}

// forestModel has the data of each field of each key.
type forestModel map[string]map[string]string

// expectScan scans a key after a field, and removes some of the fields that it visits.
func (m forestModel) expectScan(t *testing.T, f *forest, key string, after []byte, removes func() bool) {
	var got, want []string
	for _, field := range slices.Sorted(maps.Keys(m[key])) {
		if after == nil || field > string(after) {
			want = append(want, field+"="+m[key][field])
		}
	}
	require.NoError(t, f.ScanAfter([]byte(key), after, func(field, data []byte) (bool, error) {
		got = append(got, string(field)+"="+string(data))
		if !removes() {
			return true, nil
		}
		delete(m[key], string(field))
		return true, f.put([]byte(key), field, nil, true)
	}))
	if !slices.Equal(got, want) {
		t.Fatalf("the key %.20q has %.60q after %q, want %.60q", key, got, after, want)
	}
}

// Rule Q140. Pages range from a few cells, which gives deep trees, to their usual size.
func TestForest_BehavesAsAMapAndLeavesNothing(t *testing.T) {
	for seed := range uint64(40) {
		random, model := rand.New(rand.NewPCG(seed, 0)), forestModel{}
		host := newPageHost([]int{0, 64 << 10, 2 << 20, 64 << 20}[seed%4])
		f, keys, padding := host.open(t), []int{1, 5, 500}[seed%3], strings.Repeat("p", int(seed%5*seed%5*20))
		for step := range 3000 {
			key, field := fmt.Sprint(padding, random.IntN(keys), "."), fmt.Sprintf("%s%04d", padding, []int{step, random.IntN(step + 1)}[random.IntN(2)])
			if model[key] == nil {
				model[key] = map[string]string{}
			}
			f.Expect([]Ref{{[]byte(key), []byte(field)}, {Key: []byte("other")}})
			got, err := f.Get([]byte(key), []byte(field))
			if want, exists := model[key][field]; err != nil || string(got) != want || exists != (got != nil) {
				t.Fatalf("seed %d: %s %s has %.20q and the error %v, want %.20q", seed, key, field, got, err, want)
			}
			switch kind := random.IntN(100); {
			case kind < 70:
				model[key][field] = strings.Repeat(fmt.Sprint(step%10), []int{0, 9, 30, 30, 30, 2500}[random.IntN(6)])
				require.NoError(t, f.put([]byte(key), []byte(field), []byte(model[key][field]), false))
			case kind < 90:
				delete(model[key], field)
				require.NoError(t, f.put([]byte(key), []byte(field), nil, false))
			case kind < 92:
				model.expectScan(t, f, key, []byte(field), func() bool { return random.IntN(30) == 0 })
			case kind < 97:
				require.NoError(t, f.store())
			default:
				require.NoError(t, f.store())
				f = host.open(t)
			}
		}
		for _, key := range slices.Sorted(maps.Keys(model)) {
			model.expectScan(t, f, key, nil, always)
		}
		require.NoError(t, f.store())
		if pages, deltas := len(host.states[pagesState]), len(host.states[deltasState]); pages+deltas > 0 {
			t.Fatalf("seed %d: %d pages and %d deltas are left", seed, pages, deltas)
		}
	}
}

func TestForest_SmallChangesWriteLittle(t *testing.T) {
	const rows, changes, rowBytes = 20_000, 2000, 40
	host, random := newPageHost(64<<20), rand.New(rand.NewPCG(1, 2))
	f := host.open(t)
	put := func(row int) {
		require.NoError(t, f.put(fmt.Appendf(nil, "%08d", row), nil, make([]byte, rowBytes-8), false))
	}
	for row := range rows {
		put(row)
	}
	require.NoError(t, f.store())
	if host.written > rows*rowBytes*5/4 {
		t.Errorf("loading %d bytes has written %d", rows*rowBytes, host.written)
	}
	host.written = 0
	for range changes {
		f = host.open(t)
		put(random.IntN(rows))
		require.NoError(t, f.store())
	}
	if each := host.written / changes; each > mostPageBytes/16 {
		t.Errorf("each change has written %d bytes", each)
	}
}

// An inner page that takes over the places of its dropped neighbours gets children below the place of its own first cell.
func TestForest_RefillsARangeThatWasEmptied(t *testing.T) {
	const rows, refilled = 10_000, 500
	key := []byte("key")
	field := func(row int) []byte { return fmt.Appendf(nil, "%08d", row) }
	for emptied := refilled; emptied < rows/2; emptied += 50 {
		host := newPageHost(8 << 20)
		f := host.open(t)
		each := func(end int, data func(row int) []byte) {
			for row := range end {
				require.NoError(t, f.put(key, field(row), data(row), false))
			}
			require.NoError(t, f.store())
			f = host.open(t)
		}
		each(rows, field)
		each(emptied, func(int) []byte { return nil })
		for end := 50; end <= refilled; end += 50 {
			each(end, field)
		}
		for row := range rows {
			data, err := f.Get(key, field(row))
			require.NoError(t, err)
			if isThere := row < refilled || row >= emptied; isThere != (string(data) == string(field(row))) {
				t.Fatalf("after %d rows were removed and %d added again, row %d has %q", emptied, refilled, row, data)
			}
		}
	}
}

func TestForest_ALargeChangeIsADeltaOnlyOnce(t *testing.T) {
	const rows, rowBytes = 20_000, 40
	host := newPageHost(64 << 20)
	putEach := func(step int) (written int) {
		f, before := host.open(t), host.written
		for row := 0; row < rows; row += step {
			require.NoError(t, f.put(fmt.Appendf(nil, "%08d", row), nil, make([]byte, rowBytes-8), false))
		}
		require.NoError(t, f.store())
		return host.written - before
	}
	all := putEach(1)
	if written := putEach(3); written > all/2 {
		t.Errorf("changing a third of %d bytes has written %d", all, written)
	}
	putEach(20)
	if written := putEach(1000); written > rows/1000*2*rowBytes {
		t.Errorf("changing %d rows has written %d bytes, so large deltas have stayed", rows/1000, written)
	}
}

func TestForest_ChangesInOrderAnnounceTheLeavesAhead(t *testing.T) {
	const rows = 20_000
	host := newPageHost(64 << 20)
	f := host.open(t)
	var keys [][]byte
	for row := range rows {
		keys = append(keys, fmt.Appendf(nil, "%08d", row))
		require.NoError(t, f.put(keys[row], nil, make([]byte, 100), false))
	}
	require.NoError(t, f.store())
	mostAnnounced := func(step int) (most int) {
		f = host.open(t)
		for row := 0; row < rows; row += step {
			_, leaves := f.missing([]Ref{{Key: keys[row]}})
			most = max(most, len(leaves))
			_, err := f.Get(keys[row], nil)
			require.NoError(t, err)
		}
		return most
	}
	if dense, sparse := mostAnnounced(1), mostAnnounced(1000); dense != aheadPages/2 || sparse != 1 {
		t.Errorf("a key announces up to %d leaves if all keys are read, and %d if few are", dense, sparse)
	}
}
