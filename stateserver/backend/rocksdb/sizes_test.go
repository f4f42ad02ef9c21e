package rocksdb

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// surveyNow begins a survey unless one is running, and waits until it has ended. The next batch takes its result.
func surveyNow(s *State) {
	if s.unseen.lengths.survey == nil {
		s.beginSurvey()
	}
	<-s.unseen.lengths.survey.done
}

// A state whose keys are all in one key group has no sample that could stand for the rest.
func TestBytes_OneKeyGroup(t *testing.T) {
	space := testSpace()
	space.End, space.NumGroups = 1, 1
	s := openState(t, newBackend(t), "a", space)
	const keys, each = 30_000, 10 + 200
	for from := 0; from < keys; from += 1000 {
		sec, counts := section(stBytes), section(stInt)
		for i := from; i < from+1000; i++ {
			sec.put(fmt.Sprintf("key-%06d", i), strings.Repeat("v", 200))
			counts.put(fmt.Sprintf("key-%06d", i), i64(1))
		}
		apply(t, s, sec, counts)
	}
	require.NoError(t, s.trees[0].db.Flush())
	for _, when := range []string{"flushed", "compacted"} {
		if bytes, entries, err := s.Bytes(stBytes); err != nil || entries != keys || bytes != keys*each {
			t.Errorf("%s: %d bytes in %d entries, %v; want %d in %d", when, bytes, entries, err, keys*each, keys)
		}
		require.NoError(t, s.trees[0].db.Compact(t.Context(), []byte{0}, []byte{0xff}, false))
	}
}

func TestSurvey_KeepsWhatGrewMeanwhile(t *testing.T) {
	const list = 1
	space := testSpace()
	space.States = []keyedstate.StateConfig{{ID: list, Kind: keyedstate.KindList}}
	s := openState(t, newBackend(t), "a", space)
	add := func(key string, length int) error {
		element := string(binary.LittleEndian.AppendUint32(nil, uint32(length))) + strings.Repeat("v", length)
		return tryApply(s, section(list).op(keyedstate.OpAppend, key, element))
	}
	require.NoError(t, errors.Join(add("long", 2000), add("short", 10)))
	s.changed() // as after a restore
	surveyNow(s)
	// The survey has seen 2,000 bytes, and seems to run for one more batch.
	v := s.unseen.lengths.survey
	v.done = make(chan struct{})
	require.NoError(t, add("long", 2000))
	close(v.done)

	require.NoError(t, add("short", 10))
	if l := &s.unseen.lengths; l.unknown || l.readsLeft != leastReads {
		t.Errorf("a short list is still read after the survey: unknown is %v, %d reads are left", l.unknown, l.readsLeft)
	}
	var tooLarge *keyedstate.ValueTooLargeError
	if err := add("long", 100); !errors.As(err, &tooLarge) {
		t.Errorf("got %v, want a ValueTooLargeError", err)
	}
}
