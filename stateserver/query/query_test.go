package query

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// F16: a file that a newer checkpoint has deleted is no error, but one that the newest checkpoint lacks is.
func TestOnNewest_FollowsCheckpoints(t *testing.T) {
	for _, c := range []struct {
		newest, wantReads []uint64
		want              error
	}{{[]uint64{1, 2, 3}, []uint64{1, 2, 3}, nil}, {[]uint64{1, 2, 2}, []uint64{1, 2}, fs.ErrNotExist}} {
		var reads []uint64
		err := onNewest(context.Background(), func() (q coordinator.QueriedState, _ error) {
			q.Source.CheckpointID = c.newest[len(reads)]
			return q, nil
		}, func(q coordinator.QueriedState) error {
			reads = append(reads, q.Source.CheckpointID)
			if q.Source.CheckpointID < 3 {
				return fs.ErrNotExist
			}
			return nil
		})
		if !errors.Is(err, c.want) || !slices.Equal(reads, c.wantReads) {
			t.Errorf("%+v: read %v, %v", c, reads, err)
		}
	}
}

func TestAsJSON_KeepsLargeIntegers(t *testing.T) {
	value, err := AsJSON(json.RawMessage(`{"a":[7,0.5,9007199254740993,-99999999999999999999]}`))
	require.NoError(t, err)
	got, err := json.Marshal(value.AsInterface())
	if want := `{"a":[7,0.5,"9007199254740993","-99999999999999999999"]}`; err != nil || string(got) != want {
		t.Errorf("got %s, %v; want %s", got, err, want)
	}
}

// A token is refused, or it survives a round trip and fits only its own partitioning.
func FuzzToken(f *testing.F) {
	view := coordinator.StateView{KeyGroups: 128}
	f.Add(formatToken(keyedstate.Cursor{KeyGroup: 7, Key: []byte("k")}, view))
	f.Add("Ag")
	f.Fuzz(func(t *testing.T, token string) {
		at, err := parseToken(token, view)
		if err != nil || token == "" {
			return
		}
		if again, err := parseToken(formatToken(at, view), view); err != nil || again.KeyGroup != at.KeyGroup || !bytes.Equal(again.Key, at.Key) {
			t.Errorf("%q is %+v, and then %+v, %v", token, at, again, err)
		}
		if _, err := parseToken(token, coordinator.StateView{KeyGroups: 720}); err == nil {
			t.Errorf("%q also fits other key groups", token)
		}
	})
}
