package chain

import (
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/require"
)

// Two hashes as good as those of Kafka's producers, and one that no producer is known to have.
func byCRC32(key []byte, n uint32) uint32 { return crc32.ChecksumIEEE(key) % n }

func byFNV(key []byte, n uint32) uint32 {
	h := fnv.New32a()
	_, _ = h.Write(key)
	return h.Sum32() % n
}

func byLength(key []byte, n uint32) uint32 { return (uint32(len(key)) + uint32(key[len(key)-1])) % n }

// placed gives records to a placement as its operator does, for a subtask that reads the partitions below mine.
type placed struct {
	*Placement
	mine uint32
}

func newPlaced(partitions, mine uint32) placed {
	table := workingcopy.New(workingcopy.Options{MaxBytes: 1 << 20, CoPartitioned: true}).Table(1)
	return placed{&Placement{table: table, partitions: partitions, chance: 1, seen: map[string]bool{}, only: make([]string, 2),
		hashes: []source.KeyHash{{Name: "FNV", Partition: byFNV}, {Name: "CRC32", Partition: byCRC32}}}, mine}
}

func (p placed) record(key string, partition uint32) error {
	if partition >= p.mine {
		return nil
	}
	p.table.Entry(partition, []byte(key))
	return p.Look(source.Record{Topic: "t", Partition: partition, Key: []byte(key)}, []byte(key))
}

// some gives many keys, placed by a hash among so many partitions.
func (p placed) some(prefix string, keys int, by func([]byte, uint32) uint32, partitions uint32) error {
	for i := range keys {
		key := fmt.Sprint(prefix, i)
		if err := p.record(key, by([]byte(key), partitions)); err != nil {
			return err
		}
	}
	return nil
}

func TestPlacement_OnePartitionerIsFine(t *testing.T) {
	for name, by := range map[string]func([]byte, uint32) uint32{"one hash": byFNV, "the other": byCRC32, "one of their own": byLength} {
		for _, partitions := range []uint32{2, 3, 12, 100} {
			if err := newPlaced(partitions, partitions/2+1).some("k", 3000, by, partitions); err != nil {
				t.Errorf("%s, %d partitions: %v", name, partitions, err)
			}
		}
	}
}

// The same few keys again and again prove nothing, however they happen to be placed.
func TestPlacement_AFewKeysProveNothing(t *testing.T) {
	p := newPlaced(2, 2)
	for range 1000 {
		for _, key := range []string{"a", "b", "c"} {
			require.NoError(t, p.record(key, byFNV([]byte(key), 2)))
		}
	}
	for i := range 100 {
		require.NoError(t, p.record(fmt.Sprint("x", i), uint32(i%2)))
	}
}

func TestPlacement_FindsKeysInSeveralPartitions(t *testing.T) {
	for _, c := range []struct {
		name             string
		partitions, mine uint32
		records          func(p placed) error
		want             string
	}{
		{"a key twice", 2, 2, func(p placed) error { return errors.Join(p.record("k3", 1), p.record("k3", 0)) },
			`records with the key "k3" are in the partitions 1 and 0 of the topic "t"`},
		{"two hashes, in a subtask with half of the partitions", 4, 2, func(p placed) error {
			return errors.Join(p.some("k", 20, byFNV, 4), p.some("x", 40, byCRC32, 4))
		}, "was placed by FNV, but the key"},
		{"another producer later", 4, 2, func(p placed) error {
			return errors.Join(p.some("k", 100, byFNV, 4), p.some("x", 10, byCRC32, 4))
		}, "or a producer uses a different partitioner"},
		{"more partitions", 3, 3, func(p placed) error { return errors.Join(p.some("k", 100, byFNV, 3), p.some("x", 100, byFNV, 4)) },
			"the topic has gained partitions"},
	} {
		err := c.records(newPlaced(c.partitions, c.mine))
		if !errors.Is(err, slot.ErrKeySpread) || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", c.name, err, c.want)
		}
	}
}

// With many partitions a key that is in two of them is found for some keys only, but soon.
func TestPlacement_ManyPartitions(t *testing.T) {
	p := newPlaced(200, 200)
	p.hashes = nil
	require.NoError(t, p.some("k", 2000, byFNV, 200))
	if err := p.some("k", 2000, byCRC32, 200); !errors.Is(err, slot.ErrKeySpread) {
		t.Fatalf("2000 keys are in two partitions each: %v", err)
	}
}
