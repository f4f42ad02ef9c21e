package query

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/coordinator/jobspec"
	"github.com/holdfast-io/holdfast/internal/statevalue"
	"github.com/holdfast-io/holdfast/keyedstate"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/snapshots"
)

// state is the state that one query reads.
type state struct {
	request request
	// `operator`, `declared` and `keyType` come from the job's specification.
	operator *holdfastv1.Operator
	declared *holdfastv1.StateDescriptor
	keyType  string
	reader   Reader
}

// read returns the values of the given keys, or a page if there are no keys. The values are converted to the descriptor `as`, which
// has no TTL.
func (s *state) read(ctx context.Context, as *holdfastv1.StateDescriptor, keys [][]byte, mapKey []byte) (*simplev1.QueryResponse, error) {
	if err := s.check(as, len(keys), mapKey != nil); err != nil {
		return nil, err
	}
	source, now := &s.reader.Source, s.reader.Node.Now().UnixMilli()
	c := &converter{
		restore: snapshots.NewEvolution(cmp.Or(source.Descriptor, s.declared), s.declared, source.TakenMs, now),
		config:  raftstore.KeyedState(0, s.declared, 0), nowMs: now, present: snapshots.NewEvolution(s.declared, as, 0, 0), mapKey: mapKey,
	}
	s.reader.withExpired = !proto.Equal(source.Descriptor.GetTtl(), s.declared.Ttl) // the job's TTL applies, not the restore point's
	out := &simplev1.QueryResponse{CheckpointId: source.CheckpointID}
	if len(keys) == 0 {
		p := page{reader: &s.reader, converter: c, out: out, rowsLeft: int(cmp.Or(s.request.GetPageSize(), defaultPage)), bytesLeft: pageBytes}
		return out, p.fill(ctx, s.request.GetPageToken())
	}
	rows, err := s.reader.Keys(ctx, keys, mapKey)
	for i := 0; i < len(rows) && err == nil; i++ {
		out.Entries = append(out.Entries, &simplev1.QueryEntry{Key: keys[i]})
		if rows[i].Found {
			out.Entries[i].Value, err = c.convert(keys[i], rows[i].Value)
		}
	}
	return out, err
}

func (s *state) check(as *holdfastv1.StateDescriptor, keys int, byEntry bool) error {
	switch r := s.request; {
	case keys > maxEntries:
		return failure.InvalidRequest("keys", fmt.Sprintf("a query may have at most %d keys, got %d; send several queries", maxEntries, keys))
	case r.GetPageSize() > maxEntries:
		return failure.InvalidRequest("page_size", fmt.Sprintf("a page may have at most %d entries, got %d", maxEntries, r.GetPageSize()))
	case keys > 0 && r.GetPageToken() != "":
		return failure.InvalidRequest("page_token", "a query has either keys or a page token, but this one has both")
	case byEntry && s.declared.Kind != holdfastv1.StateKind_STATE_KIND_MAP:
		return failure.InvalidRequest("map_key", fmt.Sprintf("only maps have entries, but state %q is %s", as.Name, describe(s.declared)))
	case jobspec.CheckRestorable(r.GetOperatorUid(), s.declared, as) != nil:
		return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, fmt.Sprintf(
			"state %q of operator %q is %s, but the query declares %s; use the job's descriptor", as.Name, r.GetOperatorUid(), describe(s.declared), describe(as))))
	}
	return nil
}

// describe formats the type of a state, for example "map<string, int64>".
func describe(d *holdfastv1.StateDescriptor) string {
	kind := strings.ToLower(strings.TrimPrefix(d.Kind.String(), "STATE_KIND_"))
	text := fmt.Sprintf("%s<%s>", kind, strings.TrimPrefix(d.MapKeyType+", "+d.Type, ", "))
	if d.TypeVersion > 0 {
		text += fmt.Sprintf(" in version %d with %d migrations", d.TypeVersion, len(d.Migrates))
	}
	return text
}

// converter converts stored values to the form that a query returns.
type converter struct {
	// `restore` converts stored values to the job's form, and `present` converts that form to the caller's. Each is nil if no
	// conversion is needed.
	restore, present *snapshots.Evolution
	config           keyedstate.StateConfig
	nowMs            int64
	mapKey           []byte
}

// convert converts one stored value. It returns nil if the value has expired, or if the map lacks the requested entry.
func (c *converter) convert(key, value []byte) (_ []byte, err error) {
	found := true
	if c.restore != nil {
		value, found, err = c.restore.Stored(value)
	}
	if found {
		value, found = c.config.Visible(nil, value, c.nowMs)
	}
	if found && c.present != nil {
		value, found, err = c.present.Stored(value)
	}
	if found && c.mapKey != nil {
		var e statevalue.Entry
		e, found, err = statevalue.FindEntry(value, c.mapKey, false)
		value = e.Value
	}
	if !found {
		return nil, misfit(key, err)
	}
	return append([]byte{}, value...), nil
}

// `misfit` returns the status for stored bytes that do not fit their type, or nil if err is nil.
func misfit(key []byte, err error) error {
	if err == nil {
		return nil
	}
	return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE, fmt.Sprintf("the value of key %s: %s", keyedstate.ShowKey(key), err)))
}
