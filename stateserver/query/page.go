package query

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/binary"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	"github.com/holdfast-io/holdfast/stateserver/failure"
)

// pageBytes is the size limit of a page of results. A page ends once it holds this many bytes.
const pageBytes = 1 << 20

// page collects the entries of one page.
type page struct {
	reader              *Reader
	converter           *converter
	out                 *simplev1.QueryResponse
	rowsLeft, bytesLeft int
}

func (p *page) fill(ctx context.Context, token string) error {
	view := p.reader.Source.StateView
	last, err := parseToken(token, view)
	if err != nil {
		return err
	}
	for _, st := range view.Subtasks {
		at := last
		if at.KeyGroup < st.Start {
			at = keyedstate.Cursor{KeyGroup: st.Start}
		}
		for done := at.KeyGroup >= st.End; !done; {
			var rows []*internalv1.StateRow
			// One extra row shows whether there is a next page.
			if rows, at, done, err = p.reader.Page(ctx, st, at, p.rowsLeft+1, max(p.bytesLeft, 1)); err != nil {
				return err
			}
			for _, row := range rows {
				if p.rowsLeft == 0 || p.bytesLeft <= 0 {
					p.out.NextPageToken = formatToken(last, view)
					return nil
				}
				if err := p.add(ctx, row); err != nil {
					return err
				}
				last = keyedstate.Cursor{KeyGroup: row.KeyGroup, AfterKey: true, Key: row.Key}
			}
		}
	}
	return nil
}

// add adds a stored row to the page. The rows of a divided list or map are joined, up to the end of the page. A divided value is
// read whole when its head row is reached, because the value's parts cannot be decoded separately.
func (p *page) add(ctx context.Context, row *internalv1.StateRow) error {
	p.rowsLeft--
	p.bytesLeft -= len(row.Key) + len(row.Value) + rowOverheadBytes
	key, kind, _, divided := keyedstate.SplitRow(row.Key)
	switch isValue := p.converter.config.Kind == keyedstate.KindValue; {
	case !divided:
		key = row.Key
	case isValue && kind == keyedstate.RowHead:
		whole, err := p.reader.Keys(ctx, [][]byte{key}, nil)
		if err != nil || !whole[0].Found {
			return err
		}
		row = whole[0]
		p.bytesLeft -= len(row.Value)
	case isValue || kind == keyedstate.RowHead:
		return nil
	}
	value, err := p.converter.convert(key, row.Value)
	if n := len(p.out.Entries); kind == keyedstate.RowEntry && n > 0 && bytes.Equal(p.out.Entries[n-1].Key, key) {
		p.out.Entries[n-1].Value = append(p.out.Entries[n-1].Value, value...)
	} else if value != nil {
		p.out.Entries = append(p.out.Entries, &simplev1.QueryEntry{Key: key, Value: value})
	}
	return err
}

// tokenVersion and tokenHeader are the format version and the header size of a page token. A token contains the version, the order
// of the keys, and the key group and key of the last row. A token names no subtask, so it stays valid after a rescale (rule F18).
const tokenVersion, tokenHeader = 2, 9

// orderOf returns a number that identifies the order of a state's keys. States with the same key order get the same number.
func orderOf(v coordinator.StateView) uint32 {
	if v.ByPartition {
		return 0
	}
	return v.KeyGroups
}

func formatToken(last keyedstate.Cursor, v coordinator.StateView) string {
	b := binary.BigEndian.AppendUint32([]byte{tokenVersion}, orderOf(v))
	return base64.RawURLEncoding.EncodeToString(append(binary.BigEndian.AppendUint32(b, last.KeyGroup), last.Key...))
}

func parseToken(token string, v coordinator.StateView) (last keyedstate.Cursor, err error) {
	b, err := base64.RawURLEncoding.DecodeString(token)
	switch {
	case token == "":
		return last, nil
	case err != nil || len(b) < tokenHeader || b[0] != tokenVersion:
		return last, failure.InvalidRequest("page_token", "the page token did not come from a query; start again without one")
	case binary.BigEndian.Uint32(b[1:]) != orderOf(v):
		return last, failure.InvalidRequest("page_token", "the state's partitioning has changed since the previous page; start again without a page token")
	}
	return keyedstate.Cursor{KeyGroup: binary.BigEndian.Uint32(b[5:]), AfterKey: true, Key: b[tokenHeader:]}, nil
}
