//go:build full

package protocol

import (
	"encoding/binary"
	"slices"

	"github.com/holdfast-io/holdfast/internal/engine/faketest"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// divided count in lists and maps that the host keeps by entry.
func divided() (out []scenario) {
	for _, state := range []string{"list", "map"} {
		out = append(out, scenario{"5.13", "a large " + state + " is read by parts", func(r *rig) {
			r.divides = true
			r.start("--checkpoint-interval", "1000", "--state", state)
			r.want("5.13", "Hello.accepts_divided", r.stream.Hello.GetAcceptsDivided(), true)
			r.restored("a", "a", "a", "a", "a", "bb")
			r.assign()
			r.produce("a", "pair:a:second", "bb", "c")
			r.prints("a=6", "pair:a:second=7", "bb=2", "c=1")
			r.barrier(1)
			r.cuts(1, 4)
			r.produce("a")
			r.prints("a=8")
			r.barrier(2)
			r.cuts(2, 5)
		}})
	}
	return out
}

// parts answers a Get of lists or maps that are all divided, in pages of two.
func (r *rig) parts(g *holdfastv1.Get) *holdfastv1.Values {
	v := &holdfastv1.Values{FencingToken: r.token, RequestId: g.GetRequestId(), TimeMs: r.nowMs(), Last: true}
	for i, sec := range g.GetSections() {
		out := &holdfastv1.ValueSection{StateId: sec.GetStateId(), Section: uint32(i)}
		parts := faketest.Cells(sec.GetParts(), sec.GetPartLengths())
		for k, key := range faketest.Cells(sec.GetKeys(), sec.GetKeyLengths()) {
			stored, found := r.state[cell(sec.KeyGroup, key)]
			answer, value := byte(0), []byte(nil)
			switch {
			case len(parts) > 0 && sec.GetPages():
				answer, value = 1, r.page(stored, parts[k])
			case len(parts) > 0:
				if value = r.entry(stored, parts[k]); value != nil {
					answer = 1
				}
			case found:
				answer = 2
			}
			out.Found = append(out.Found, answer)
			out.ValueLengths, out.Values = append(out.ValueLengths, uint32(len(value))), append(out.Values, value...)
		}
		v.Sections = append(v.Sections, out)
	}
	return v
}

// raws returns the elements or entries of a list or map.
func (r *rig) raws(stored string) (out [][]byte) {
	for rest := []byte(stored); len(rest) > 0; {
		var raw []byte
		var err error
		if r.descriptor().GetKind() == holdfastv1.StateKind_STATE_KIND_MAP {
			var e statevalue.Entry
			e, rest, err = statevalue.NextEntry(rest, false)
			raw = e.Raw
		} else {
			var e statevalue.Element
			e, rest, err = statevalue.NextElement(rest, false)
			raw = e.Raw
		}
		if err != nil {
			r.t.Fatal(err)
		}
		out = append(out, raw)
	}
	return out
}

func (r *rig) entry(stored, key string) []byte {
	for _, raw := range r.raws(stored) {
		if e, _, err := statevalue.NextEntry(raw, false); err == nil && string(e.Key) == key {
			return raw
		}
	}
	return nil
}

// page is two elements or entries behind as many as the part says.
func (r *rig) page(stored, part string) []byte {
	all, from := r.raws(stored), 0
	if part != "" {
		from = int(part[0])
	}
	var next []byte
	if from+2 < len(all) {
		next = []byte{byte(from + 2)}
	}
	out := append(binary.LittleEndian.AppendUint32(nil, uint32(len(next))), next...)
	return append(out, slices.Concat(all[min(from, len(all)):min(from+2, len(all))]...)...)
}
