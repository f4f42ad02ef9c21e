package chain

import (
	"fmt"
	"math"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/slot"
	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
)

// Placement checks that all records of a key come from one partition, as KeyByCoPartitioned requires (protocol 4.9). Placement only
// sees keys that are new to the working copy, so other records cost nothing.
type Placement struct {
	table *workingcopy.Table
	// hashes lists the hash functions that standard producers use to assign keys to partitions. The list is empty if the source has
	// several topics, or if the producers use a custom partitioner.
	hashes     []source.KeyHash
	partitions uint32
	// `by` is the hash function that the producers use, once that is certain. Until then, the following fields collect evidence.
	by *source.KeyHash
	// `chance` is the probability that a custom partitioner would put all keys seen so far into the same partitions as one of the
	// hashes. For each hash, `only` holds a key whose partition no other hash explains.
	chance float64
	seen   map[string]bool
	only   []string
}

// `impossible` is the threshold for ruling out a coincidence. Once Placement.chance falls below this threshold, the producers are
// assumed to use a standard hash function.
const impossible = 1e-6

// NewPlacement returns a Placement, or nil if there is nothing to check.
func NewPlacement(rt *slot.Runtime, tables []*workingcopy.Table) *Placement {
	hashes := rt.KeyHashes()
	if len(hashes) == 0 || len(tables) == 0 || rt.Partitions() < 2 {
		return nil
	}
	p := &Placement{table: tables[0], partitions: rt.Partitions(), chance: 1, seen: map[string]bool{}, only: make([]string, len(hashes))}
	if rt.OneTopic() {
		p.hashes = hashes
	}
	return p
}

// Look checks a record whose key is new in its partition.
func (p *Placement) Look(r source.Record, key []byte) error {
	if string(key) == NullKey { // it matches nothing, so it may be in any partition
		return nil
	}
	if other, found := p.table.Elsewhere(r.Partition, key); found {
		return p.spread("records with the key %s are in the partitions %d and %d of the topic %q", shown(r.Key, key), other, r.Partition, r.Topic)
	}
	switch {
	case len(p.hashes) == 0 || len(r.Key) == 0:
		return nil
	case p.by != nil:
		return p.compare(r)
	}
	return p.learn(r)
}

// compare returns an error if a key is not in the partition chosen by the hash that placed the earlier keys.
func (p *Placement) compare(r source.Record) error {
	at := p.by.Partition(r.Key, p.partitions)
	if at == r.Partition {
		return nil
	}
	return p.spread("the key %q is in partition %d of the topic %q, but %s, which placed the earlier keys, puts it into %d: the topic has gained partitions, or a producer uses a different partitioner",
		r.Key, r.Partition, r.Topic, p.by.Name, at)
}

// `learn` finds out which hash function assigns the keys to partitions.
func (p *Placement) learn(r source.Record) error {
	if p.seen[string(r.Key)] {
		return nil
	}
	p.seen[string(r.Key)] = true
	fits, last := 0, 0
	for i, h := range p.hashes {
		if h.Partition(r.Key, p.partitions) == r.Partition {
			fits, last = fits+1, i
		}
	}
	switch {
	case fits == 0:
		p.hashes, p.seen = nil, nil // the producers use a custom partitioner, which may be just as valid
		return nil
	case fits == 1 && p.only[last] == "":
		p.only[last] = string(r.Key)
	}
	p.chance *= 1 - math.Pow(1-1/float64(p.partitions), float64(len(p.hashes)))
	if p.chance >= impossible {
		return nil
	}
	return p.settle(r.Topic)
}

// `settle` decides which hash function assigns the keys to partitions. It is called once a coincidence has been ruled out.
func (p *Placement) settle(topic string) error {
	first := -1
	for i, key := range p.only {
		switch {
		case key == "":
		case first < 0:
			first = i
		default:
			return p.spread("producers of the topic %q have different partitioners: the key %q was placed by %s, but the key %q by %s",
				topic, p.only[first], p.hashes[first].Name, key, p.hashes[i].Name)
		}
	}
	if first >= 0 {
		p.by, p.seen = &p.hashes[first], nil
	}
	return nil
}

func (p *Placement) spread(format string, args ...any) error {
	return fmt.Errorf("%w: %s. Records with the same key would have separate state. Stop the job with a savepoint, and restore it with KeyBy (keyBy) instead of co-partitioned keys; or run `holdfast resume --accept-gap` to continue without this check",
		slot.ErrKeySpread, fmt.Sprintf(format, args...))
}

// `shown` formats a key for a message. It prefers the record's own key to the encoded key.
func shown(record, encoded []byte) string {
	if len(record) > 0 {
		return fmt.Sprintf("%q", record)
	}
	return fmt.Sprintf("%q", encoded)
}
