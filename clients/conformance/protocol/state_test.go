//go:build full

package protocol

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// cell names a key, and its key group where the job has them.
func cell(keyGroup *uint32, key string) string {
	if keyGroup == nil {
		return key
	}
	return fmt.Sprintf("%d/%s", *keyGroup, key)
}

// keyOf returns the key under which the test operator counts a record.
func keyOf(record string) string {
	if pair, ok := strings.CutPrefix(record, "pair:"); ok {
		a, _, _ := strings.Cut(pair, ":")
		return a
	}
	return record
}

// count sorts records by their cells.
func count(records []string, keyGroup *uint32) map[string][]string {
	out := map[string][]string{}
	for _, record := range records {
		if record == marker {
			continue
		}
		c := cell(keyGroup, keyOf(record))
		out[c] = append(out[c], record)
	}
	return out
}

// nowMs returns the host's clock.
func (r *rig) nowMs() int64 { return time.Now().Add(r.clock).UnixMilli() }

func number(n int) []byte { return binary.LittleEndian.AppendUint64(nil, uint64(n)) }

// stored returns what the test operator's state has of a key that so many records had.
func stored(d *holdfastv1.StateDescriptor, records []string) string {
	n, out := len(records), []byte(nil)
	if d.GetTtl() != nil {
		out = statevalue.AppendTime(out, time.Now().UnixMilli())
	}
	switch d.GetKind() {
	case holdfastv1.StateKind_STATE_KIND_LIST:
		out = elements(n)
	case holdfastv1.StateKind_STATE_KIND_MAP:
		out = statevalue.AppendEntry(out, []byte("last"), number(len(records[n-1])))
		out = statevalue.AppendEntry(out, []byte("n"), number(n))
	default:
		out = append(out, number(n)...)
	}
	return string(out)
}

// elements returns the list of the numbers 1 to n.
func elements(n int) (out []byte) {
	for i := range n {
		out = statevalue.AppendElement(out, number(i+1))
	}
	return out
}

// difference tells in which keys two states differ; "": in none. Times do not count.
func difference(d *holdfastv1.StateDescriptor, got, want map[string]string) string {
	plain := func(v string) string {
		if d.GetTtl() != nil && len(v) >= statevalue.TimeBytes {
			v = v[statevalue.TimeBytes:]
		}
		return v
	}
	keys := maps.Clone(got)
	maps.Copy(keys, want)
	var out []string
	for _, k := range slices.Sorted(maps.Keys(keys)) {
		if g, w := plain(got[k]), plain(want[k]); g != w {
			out = append(out, fmt.Sprintf("%q is %s, want %s", k, show(g), show(w)))
		}
	}
	return strings.Join(out[:min(len(out), 10)], "; ")
}

// show writes a stored value for people.
func show(v string) string {
	switch len(v) {
	case 0:
		return "absent"
	case statevalue.NumberBytes:
		return fmt.Sprint(int64(binary.LittleEndian.Uint64([]byte(v))))
	}
	return fmt.Sprintf("%x", v)
}
