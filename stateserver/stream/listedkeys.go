package stream

import (
	"encoding/binary"

	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// listedRows is the number of stored rows that one page of keys covers at most.
const listedRows = 4096

// A position in a listing is a key group of groupBytes, followed by the last stored key.
const groupBytes = 4

// checkListing refuses a malformed request for a page of keys.
func (s shape) checkListing(where string, sec *holdfastv1.KeySection) *holdfastv1.Error {
	switch {
	case !s.states[sec.StateId] || s.timers[sec.StateId] != "":
		return failure.Violation("5.16", where+": lists the keys of a state that is unknown or holds timers")
	case len(sec.ListFrom) > 0 && len(sec.ListFrom) < groupBytes:
		return failure.Violation("5.16", where+": list_from must be empty, or the position that the last page has named")
	}
	return nil
}

// listKeys answers a section that asks for a page of keys. A value that is stored in several rows is listed by its head.
func listKeys(c *getCall, sec *holdfastv1.KeySection) (*holdfastv1.ListedKeys, error) {
	var from keyedstate.Cursor
	if at := sec.ListFrom; len(at) > 0 {
		from = keyedstate.Cursor{KeyGroup: binary.BigEndian.Uint32(at), AfterKey: true, Key: at[groupBytes:]}
	}
	out := &holdfastv1.ListedKeys{}
	return out, c.scan(func(st scanner) error {
		page, next, done, err := st.Scan(sec.StateId, from, listedRows, valuesBytes)
		if !done {
			out.Next = append(binary.BigEndian.AppendUint32(nil, next.KeyGroup), next.Key...)
		}
		out.ValueBytes = uint64(len(page.Values))
		for i, length := range page.KeyLengths {
			stored := page.Keys[:length]
			page.Keys = page.Keys[length:]
			key, _ := byentry.Shown(stored)
			if len(key) != len(stored) && !byentry.IsHead(stored) {
				continue
			}
			out.Lengths, out.Keys = append(out.Lengths, uint32(len(key))), append(out.Keys, key...)
			if c.byPartition {
				out.KeyGroups = append(out.KeyGroups, page.KeyGroups[i])
			}
		}
		return err
	})
}
