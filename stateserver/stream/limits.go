package stream

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
)

// maxGetSections limits the number of sections in a Get.
const maxGetSections = 1 << 12

// maxGetsOpen and maxGetBytesOpen limit the unanswered Gets of a stream. A single Get is always accepted.
const maxGetsOpen, maxGetBytesOpen = 64, 16 << 20

// maxShownIDs limits how many IDs from a client's input an error message quotes.
const maxShownIDs = 16

// Limits returns the limits of the memory backend, which Welcome announces.
func Limits() *holdfastv1.Limits {
	return &holdfastv1.Limits{
		MessageBytes: link.MaxMessageBytes, KeyBytes: 4 << 10, ValueBytes: 128 << 10, FlushBytes: 192 << 10,
		FlushesInFlight: 64, FlushBytesInFlight: 8 << 20, GetKeys: 1 << 16,
		OperatorStateBytes: coordinator.MaxOperatorStateInLog,
	}
}

// `shape` holds what a host must know about a subtask to validate the subtask's frames.
type shape struct {
	states      map[uint32]bool
	kinds       map[uint32]keyedstate.StateConfig
	timers      map[uint32]string // the names of states that have timers
	byPartition bool
	start, end  uint32
	// `splits` holds the subtask's splits. The value is true if every list of positions must include the split.
	splits map[splitID]bool
	// `order` numbers the splits as SourceTimes does.
	order map[splitID]int
	// `inputs` is set if the subtask's records come from other subtasks.
	inputs bool
	// operatorStates lists the operator states of the chain.
	operatorStates []coordinator.DeclaredOperatorState
	// `keyed` is the set of operators that have keyed state.
	keyed map[string]bool
	// `owners` maps the number of each keyed state to the operator that owns the state.
	owners map[uint32]string
}

type splitID struct {
	topic     string
	partition uint32
}

func shapeOf(a *holdfastv1.Assign) shape {
	s := shape{
		states: map[uint32]bool{}, owners: map[uint32]string{}, byPartition: a.CoPartitioned, start: a.KeyGroupStart, end: a.KeyGroupEnd,
		splits: map[splitID]bool{}, order: map[splitID]int{}, inputs: len(a.Inputs) > 0, keyed: map[string]bool{},
	}
	for _, id := range a.StateIds {
		s.states[id.Id], s.keyed[id.OperatorUid], s.owners[id.Id] = true, true, id.OperatorUid
	}
	for i, sp := range a.Splits {
		s.order[splitID{sp.Topic, sp.Partition}] = i
		s.splits[splitID{sp.Topic, sp.Partition}] = true
	}
	return s
}

// checkFlush refuses a malformed flush before the flush reaches the log, and returns the size that counts towards the limits.
func (s shape) checkFlush(f *holdfastv1.Flush, lim *holdfastv1.Limits) (total int, e *holdfastv1.Error) {
	for i, sec := range f.Sections {
		where := fmt.Sprintf("Flush seq %d, section %d", f.Seq, i)
		if e := s.checkColumns(where, sec.StateId, sec.KeyGroup, sec.KeyLengths, sec.Keys, lim.KeyBytes); e != nil {
			return 0, e
		}
		if len(sec.Ops) != len(sec.KeyLengths) || len(sec.Ops) != len(sec.ValueLengths) {
			return 0, failure.Violation("5.1", fmt.Sprintf("%s: %d ops, %d keys and %d values; each op needs one key and one value", where, len(sec.Ops), len(sec.KeyLengths), len(sec.ValueLengths)))
		}
		if e := checkLengths(where, "value", sec.ValueLengths, sec.Values, lim.ValueBytes); e != nil {
			return 0, e
		}
		for j, op := range sec.Ops {
			if op == 0 || holdfastv1.FlushOp_name[int32(op)] == "" {
				return 0, failure.Violation("5.6", fmt.Sprintf("%s: operation %d has the unknown op %d", where, j, op))
			}
			if op == byte(holdfastv1.FlushOp_FLUSH_OP_DELETE) && sec.ValueLengths[j] != 0 {
				return 0, failure.Violation("5.6", fmt.Sprintf("%s: operation %d is a DELETE and has a value of %d bytes", where, j, sec.ValueLengths[j]))
			}
		}
		if e := s.checkOperands(where, sec); e != nil {
			return 0, e
		}
		if e := s.checkTimers(where, sec); e != nil {
			return 0, e
		}
		total += len(sec.Keys) + len(sec.Values) + link.OpOverheadBytes*len(sec.Ops)
	}
	if n := proto.Size(f); total > int(lim.FlushBytes) || n > raftstore.MaxPayload-link.CommandOverheadBytes {
		total = max(total, n)
		return 0, failure.TooLarge(fmt.Sprintf("Flush seq %d has %d bytes, at most %d are allowed; send several flushes", f.Seq, total, lim.FlushBytes))
	}
	return total, nil
}

// checkOperands refuses operands that are not well-formed lists, maps or columns of keys. An operand that passes can be refused by
// the log only for having the wrong type.
func (s shape) checkOperands(where string, sec *holdfastv1.FlushSection) *holdfastv1.Error {
	cfg, ok := s.kinds[sec.StateId]
	if !ok || cfg.Kind == keyedstate.KindValue {
		return nil
	}
	values := sec.Values
	for j, op := range sec.Ops {
		value := values[:sec.ValueLengths[j]]
		values = values[len(value):]
		if err := cfg.CheckOperand(op, value); errors.Is(err, keyedstate.ErrMalformed) {
			return failure.Violation("5.9", fmt.Sprintf("%s: operation %d: %v", where, j, err))
		}
	}
	return nil
}

// `with` returns a copy of s that records the kind of each state in cfg.
func (s shape) with(cfg keyedstate.SpaceConfig) shape {
	s.kinds = map[uint32]keyedstate.StateConfig{}
	for _, c := range cfg.States {
		s.kinds[c.ID] = c
	}
	return s
}

// checkKeyTypes refuses unknown key types, and key types of operators without keyed state.
func (s shape) checkKeyTypes(types []*holdfastv1.KeyType) *holdfastv1.Error {
	seen := map[string]bool{}
	for _, k := range types {
		what := ""
		switch uid := failure.Cut(k.GetOperatorUid(), failure.MaxShownBytes); {
		case !s.keyed[k.GetOperatorUid()]:
			what = fmt.Sprintf("operator %q has no keyed state in this chain", uid)
		case seen[k.OperatorUid]:
			what = fmt.Sprintf("operator %q is there twice", uid)
		case !slices.Contains(coordinator.KeyTypes, k.Type):
			what = fmt.Sprintf("the keys of operator %q have the type %q; the known types are %s", uid, failure.Cut(k.Type, failure.MaxShownBytes), strings.Join(coordinator.KeyTypes, ", "))
		default:
			seen[k.OperatorUid] = true
			continue
		}
		return failure.Violation("6.12", "CheckpointReady: key_types: "+what)
	}
	return nil
}

// checkPositions refuses positions that do not name every split of the subtask exactly once. After a restart, a missing split would
// be read from its start again, and records that the checkpoint's state already includes would be counted twice.
func (s shape) checkPositions(frame string, positions []*holdfastv1.Position) *holdfastv1.Error {
	if s.inputs && len(positions) > 0 {
		return failure.Violation("14.5", fmt.Sprintf("%s: there are %d positions, but the chain has no splits: its records come from other "+
			"subtasks", frame, len(positions)))
	}
	seen := make(map[splitID]bool, len(positions))
	needed := 0
	for _, p := range positions {
		id := splitID{p.Topic, p.Partition}
		required, known := s.splits[id]
		switch {
		case !known:
			return failure.Violation("6.2", fmt.Sprintf("%s: a position of %s/%d, which is not a split of the subtask", frame, failure.Cut(p.Topic, failure.MaxShownBytes), p.Partition))
		case seen[id]:
			return failure.Violation("6.2", fmt.Sprintf("%s: two positions of %s/%d", frame, p.Topic, p.Partition))
		case p.NextOffset < 0:
			return failure.Violation("6.2", fmt.Sprintf("%s: the position %d of %s/%d is not a valid offset", frame, p.NextOffset, p.Topic, p.Partition))
		}
		seen[id] = true
		if required {
			needed++
		}
	}
	if all := s.requiredSplits(); needed != all {
		return failure.Violation("6.2", fmt.Sprintf("%s: positions of %d splits, but the subtask has %d; every split needs a position", frame, needed, all))
	}
	return nil
}

// requiredSplits counts the splits for which every cut must include a position.
func (s shape) requiredSplits() (n int) {
	for _, required := range s.splits {
		if required {
			n++
		}
	}
	return n
}

func (s shape) checkGet(g *holdfastv1.Get, lim *holdfastv1.Limits) *holdfastv1.Error {
	if len(g.Sections) > maxGetSections {
		return failure.Violation("5.2", fmt.Sprintf("Get %d has %d sections, at most %d are allowed", g.RequestId, len(g.Sections), maxGetSections))
	}
	keys := 0
	for i, sec := range g.Sections {
		where := fmt.Sprintf("Get %d, section %d", g.RequestId, i)
		if sec.Due != nil {
			if e := s.checkDue(where, sec); e != nil {
				return e
			}
			continue
		}
		if sec.ListFrom != nil {
			if e := s.checkListing(where, sec); e != nil {
				return e
			}
			continue
		}
		if e := s.checkColumns(where, sec.StateId, sec.KeyGroup, sec.KeyLengths, sec.Keys, lim.KeyBytes); e != nil {
			return e
		}
		if e := checkParts(where, sec); e != nil {
			return e
		}
		keys += len(sec.KeyLengths)
	}
	if keys > int(lim.GetKeys) {
		return failure.Violation("5.2", fmt.Sprintf("Get %d asks for %d keys, at most %d are allowed; send several Gets", g.RequestId, keys, lim.GetKeys))
	}
	return nil
}

func checkParts(where string, sec *holdfastv1.KeySection) *holdfastv1.Error {
	if n := len(sec.PartLengths); n > 0 && n != len(sec.KeyLengths) {
		return failure.Violation("5.13", fmt.Sprintf("%s: there are %d parts for %d keys; each key needs one", where, n, len(sec.KeyLengths)))
	}
	return checkLengths(where, "part", sec.PartLengths, sec.Parts, math.MaxInt32)
}

func (s shape) checkColumns(where string, state uint32, group *uint32, lengths []uint32, keys []byte, limit uint32) *holdfastv1.Error {
	switch {
	case !s.states[state]:
		return failure.Violation("4.2", fmt.Sprintf("%s: unknown state id %d; Assign gave %s", where, state, s.stateIDs()))
	case s.byPartition && group == nil:
		return failure.Violation("4.5", where+": key_group is missing, but the subtask is co-partitioned")
	case !s.byPartition && group != nil:
		return failure.Violation("4.5", where+": key_group is set, but the subtask is not co-partitioned")
	case group != nil && (*group < s.start || *group >= s.end):
		return failure.Violation("4.5", fmt.Sprintf("%s: key group %d does not belong to this subtask, which has [%d, %d)", where, *group, s.start, s.end))
	}
	if name := s.timers[state]; name != "" {
		return checkTimerLengths(where, name, lengths, keys, limit)
	}
	return checkLengths(where, "key", lengths, keys, limit)
}

func checkLengths(where, what string, lengths []uint32, packed []byte, limit uint32) *holdfastv1.Error {
	sum := uint64(0)
	for i, n := range lengths {
		if n > limit {
			return failure.TooLarge(fmt.Sprintf("%s: %s %d has %d bytes, at most %d are allowed; use shorter ones", where, what, i, n, limit))
		}
		sum += uint64(n)
	}
	if sum != uint64(len(packed)) {
		return failure.Violation("5.1", fmt.Sprintf("%s: the %s lengths add up to %d, but there are %d bytes", where, what, sum, len(packed)))
	}
	return nil
}

// stateIDs lists the numbers of the subtask's states, for use in error messages.
func (s shape) stateIDs() string {
	if len(s.states) == 0 {
		return "none"
	}
	var out []string
	for _, id := range slices.Sorted(maps.Keys(s.states)) {
		if len(out) == maxShownIDs {
			out = append(out, "...")
			break
		}
		out = append(out, strconv.FormatUint(uint64(id), 10))
	}
	return strings.Join(out, ", ")
}
