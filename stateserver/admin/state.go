package admin

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	"github.com/holdfast-io/holdfast/keyedstate/byentry"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/link"
	"github.com/holdfast-io/holdfast/stateserver/query"
	"github.com/holdfast-io/holdfast/stateserver/values"
)

// These constants limit the size of one response of the state service.
const (
	defaultPage   = 1_000
	maxPage       = 10_000
	maxGetKeys    = 10_000
	maxPageBytes  = 2 << 20
	cursorVersion = 1
	// entryOverheadBytes is the space that an entry takes in a message in addition to its key and value.
	entryOverheadBytes = 16
)

// stateService reads state for tools.
type stateService struct {
	holdfastv1.UnimplementedStateServiceServer
	s *Services
}

// Get implements holdfastv1.StateService.
func (t *stateService) Get(ctx context.Context, r *holdfastv1.GetRequest) (*holdfastv1.GetResponse, error) {
	if len(r.Keys) > maxGetKeys {
		return nil, failure.InvalidRequest("keys", fmt.Sprintf("%d keys, at most %d are allowed; send several Gets", len(r.Keys), maxGetKeys))
	}
	if o, err := t.operatorState(ctx, r.State); err != nil {
		return nil, err
	} else if o != nil {
		return o.get(r.Keys)
	}
	reader, err := t.reader(r.State)
	if err != nil {
		return nil, err
	}
	rows, err := reader.Keys(ctx, r.Keys, nil)
	if err != nil {
		return nil, finalReadError(r.State, err)
	}
	out := &holdfastv1.GetResponse{Type: reader.Source.Descriptor.GetType(), StateDescriptor: reader.Source.Descriptor}
	for _, row := range rows {
		out.Entries = append(out.Entries, &holdfastv1.StateEntry{Key: row.Key, Found: row.Found, Value: row.Value})
	}
	return out, nil
}

// Query implements holdfastv1.StateService.
func (t *stateService) Query(ctx context.Context, r *holdfastv1.QueryRequest) (*holdfastv1.QueryResponse, error) {
	return t.s.queries.Text(ctx, r)
}

// reader returns a reader of the keyed state that a selector names.
func (t *stateService) reader(sel *holdfastv1.StateSelector) (*query.Reader, error) {
	source := coordinator.StateSource{CheckpointID: sel.GetCheckpointId()}
	var e *holdfastv1.Error
	t.s.node.Read(func(view *coordinator.View, _ *keyed.Store) { source.StateView, e = view.StateOf(sel) })
	return &query.Reader{Node: t.s.node, States: t.s.states, Source: source}, failure.Status(e)
}

// finalReadError reports an unreachable checkpoint as RESTORE_FAILED instead of UNAVAILABLE. Get and Scan are forwarded to the
// leader, and forwarding would retry UNAVAILABLE until the call failed with NO_LEADER.
func finalReadError(sel *holdfastv1.StateSelector, err error) error {
	if s := status.Convert(err); sel.CheckpointId != 0 && s.Code() == codes.Unavailable {
		return failure.Status(coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_RESTORE_FAILED, s.Message()))
	}
	return err
}

// Scan implements holdfastv1.StateService.
func (t *stateService) Scan(ctx context.Context, r *holdfastv1.ScanRequest) (*holdfastv1.ScanResponse, error) {
	out, err := t.scan(ctx, r)
	if err != nil || !r.Decode {
		return out, err
	}
	return out, t.decode(r, out)
}

// `decode` replaces the entries of a page with their human-readable form.
func (t *stateService) decode(r *holdfastv1.ScanRequest, page *holdfastv1.ScanResponse) error {
	job, e := (&jobService{s: t.s}).describe(r.State.GetJob())
	if e != nil {
		return failure.Status(e)
	}
	d := values.Find(values.Decoders(job.Spec.Operators, job.KeyTypes), r.State.OperatorUid, r.State.StateName)
	d.Value = page.StateDescriptor
	for _, stored := range page.Entries {
		entry, err := query.AsJSON(d.Entry(stored, r.KeysOnly))
		if err != nil {
			return failure.InvalidRequest("decode", fmt.Sprintf("the key %s cannot be sent as JSON, so read it without decode: %s", keyedstate.ShowKey(stored.Key), err))
		}
		page.Decoded = append(page.Decoded, entry)
	}
	page.Entries = nil
	if size := proto.Size(page); size > link.MaxMessageBytes {
		return failure.InvalidRequest("page_size", fmt.Sprintf("the decoded page has %d bytes, but at most %d are allowed; ask for fewer entries", size, link.MaxMessageBytes))
	}
	return nil
}

func (t *stateService) scan(ctx context.Context, r *holdfastv1.ScanRequest) (*holdfastv1.ScanResponse, error) {
	size := int(r.PageSize)
	switch {
	case size == 0:
		size = defaultPage
	case size > maxPage:
		return nil, failure.InvalidRequest("page_size", fmt.Sprintf("a page of %d entries, at most %d are allowed", size, maxPage))
	}
	cur, err := parseCursor(r.PageToken)
	if err != nil {
		return nil, err
	}
	if o, err := t.operatorState(ctx, r.State); err != nil {
		return nil, err
	} else if o != nil {
		return o.scan(r, cur, size)
	}
	reader, err := t.reader(r.State)
	if err != nil {
		return nil, err
	}
	out := &holdfastv1.ScanResponse{Type: reader.Source.Descriptor.GetType(), StateDescriptor: reader.Source.Descriptor}
	return out, finalReadError(r.State, scanPage(ctx, reader, r, cur, size, out))
}

// scanPage fills one page, going from subtask to subtask.
func scanPage(ctx context.Context, reader *query.Reader, r *holdfastv1.ScanRequest, cur scanCursor, size int, out *holdfastv1.ScanResponse) error {
	v, nowMs := reader.Source, reader.Node.Now().UnixMilli()
	left, cfg := maxPageBytes, raftstore.KeyedState(v.StateID, v.Descriptor, 0)
	for i, st := range v.Subtasks {
		if uint64(i) < cur.subtask {
			continue
		}
		if left <= 0 {
			out.NextPageToken = scanCursor{uint64(i), keyedstate.Cursor{}}.token()
			return nil
		}
		at := keyedstate.Cursor{}
		if uint64(i) == cur.subtask {
			at = cur.at
		}
		rows, next, done, err := reader.Page(ctx, st, at, size-len(out.Entries), left)
		if err != nil {
			return err
		}
		for _, row := range rows {
			appendRow(out, row, r.KeysOnly, &cfg, nowMs)
			left -= len(row.Key) + len(row.Value) + entryOverheadBytes
		}
		switch {
		case !done:
			out.NextPageToken = scanCursor{uint64(i), next}.token()
			return nil
		case len(out.Entries) >= size && i+1 < len(v.Subtasks):
			out.NextPageToken = scanCursor{uint64(i + 1), keyedstate.Cursor{}}.token()
			return nil
		}
	}
	return nil
}

// appendRow adds a stored row, unless it has expired.
func appendRow(out *holdfastv1.ScanResponse, row *internalv1.StateRow, keysOnly bool, cfg *keyedstate.StateConfig, nowMs int64) {
	key, shown := byentry.Shown(row.Key)
	value, visible := cfg.Visible(nil, row.Value, nowMs)
	if keysOnly {
		value = nil
	}
	if visible && shown && (!keysOnly || !repeats(out.Entries, key)) {
		out.Entries = append(out.Entries, &holdfastv1.StateEntry{Key: key, Found: true, Value: value})
	}
}

// `repeats` reports whether the last of the entries has the given key. That happens when a large list or map arrives in parts.
func repeats(entries []*holdfastv1.StateEntry, key []byte) bool {
	n := len(entries)
	return n > 0 && bytes.Equal(entries[n-1].Key, key)
}

// scanCursor is a position in a scan over all subtasks.
type scanCursor struct {
	subtask uint64
	at      keyedstate.Cursor
}

func (c scanCursor) token() []byte {
	b := []byte{cursorVersion}
	b = binary.AppendUvarint(b, c.subtask)
	b = binary.AppendUvarint(b, uint64(c.at.KeyGroup))
	if !c.at.AfterKey {
		return append(b, 0)
	}
	return append(append(b, 1), c.at.Key...)
}

func parseCursor(b []byte) (scanCursor, error) {
	if len(b) == 0 {
		return scanCursor{}, nil
	}
	bad := failure.InvalidRequest("page_token", "the page token did not come from this server; start again without one")
	if b[0] != cursorVersion {
		return scanCursor{}, bad
	}
	subtask, n := binary.Uvarint(b[1:])
	if n <= 0 {
		return scanCursor{}, bad
	}
	b = b[1+n:]
	group, n := binary.Uvarint(b)
	if n <= 0 || len(b) < n+1 || group > keyedstate.MaxNumGroups || b[n] > 1 {
		return scanCursor{}, bad
	}
	return scanCursor{subtask, keyedstate.Cursor{KeyGroup: uint32(group), AfterKey: b[n] == 1, Key: b[n+1:]}}, nil
}
