package runner_test

import (
	"fmt"
	"strings"
	"testing"

	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

const onDemand = `steps { given_source {} }
	steps { uid: "f" inputs { step: 0 partitioning: PARTITIONING_BY_KEY } function { timers: true reads_on_demand: true
		states { name: "list" kind: STATE_KIND_LIST type: "bytes" } states { name: "map" kind: STATE_KIND_MAP type: "bytes" map_key_type: "bytes" } } }
	steps { uid: "print" inputs { step: 1 } function { sink: true } }`

// read asks the node for a state of the current key, and waits for the reply.
func (p *program) read(r *record, state uint32, mapKey []byte) *simplev1.Found {
	read := &simplev1.Read{State: state, KeyIndex: r.KeyIndexes[r.index], MapKey: mapKey}
	p.with(func() {
		p.send(&simplev1.RunRequest{Message: &simplev1.RunRequest_Answer{Answer: &simplev1.Answer{Id: r.Id, Read: read}}})
	})
	return <-p.found
}

// TestLargeStates_ComeOnDemand writes a list and a map of each size, and reads them in a timer. With the small working copy, the host
// has the large ones in parts.
func TestLargeStates_ComeOnDemand(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1)
	for i, settings := range [][]string{{}, {"state.backend.type", "filesystem", "state.working-copy.size", "100 kb"}} {
		var p *program
		p = newProgram(t, fmt.Sprintf(`job_name: "demand-%d"`, i)+onDemand, functions{"f": func(r *record) error {
			if !r.isTimer() {
				for j := range 8 {
					r.change(0, opAdd, nil, r.value)
					r.change(1, opPut, []byte{byte(j)}, r.value)
				}
				r.timer(setEvent, 100)
				return nil
			}
			if r.state(0) != nil {
				r.emit(0, nil, fmt.Sprint(string(r.key), " came with ", len(elements(r.state(0))), " and ", len(elements(r.state(1)))/2))
				return nil
			}
			list, missing := p.read(r, 0, nil), p.read(r, 1, []byte("no such key"))
			entries, found := 0, p.read(r, 1, []byte{0})
			for ; !found.Whole && len(found.Value) == 100<<10; entries++ {
				found = p.read(r, 1, []byte{0})
			}
			r.emit(0, nil, fmt.Sprint(string(r.key), " has ", len(elements(list.Value)), " and ", len(elements(found.Value))/2, " after ", entries, " entries, ", missing.Value == nil))
			return nil
		}}).give(0, given{"small", "x", 1}, given{"medium", strings.Repeat("x", 10<<10), 1}, given{"large", strings.Repeat("x", 100<<10), 1})
		same(t, p.set(settings...).finish(c).lines("print"), "small came with 8 and 8", "medium has 8 and 8 after 0 entries, true", "large has 8 and 8 after 6 entries, true")
	}
}

func TestLargeStates_OnlyWhatWasLeftOutMayBeRead(t *testing.T) {
	t.Parallel()
	p := newProgram(t, `job_name: "wrong"`+onDemand, nil).give(0, given{key: "k"})
	p.raw = func(uid string, call *simplev1.Call) []*simplev1.Answer {
		if uid != "f" || call.Records == nil {
			return nil
		}
		return []*simplev1.Answer{{Read: &simplev1.Read{State: 7}}}
	}
	if end := p.start(cluster(t, 1).Addresses()...)(); end.Reason != "PROTOCOL_VIOLATION" || !strings.Contains(end.Message, "rule S22 ") {
		t.Errorf("got %v", end)
	}
}
