package keyed

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// An idle job has no flush that removes what has expired: for people it counts no longer.
func TestLiveBytes_LeavesOutWhatHasExpired(t *testing.T) {
	s := newStore(t, testConfig())
	values, plain := section(stValueTTL), section(stInt)
	require.NoError(t, s.Apply(1, []keyedstate.Section{values.put("a", "long").Section, plain.op(keyedstate.OpAdd, "n", i64(1)).Section}, 1000))
	before, _, _ := s.Bytes(1, stValueTTL)
	for now, want := range map[int64]int64{1000: before, 1 << 40: 0} {
		if got, entries, err := s.LiveBytes(1, stValueTTL, now); got != want || entries != min(want, 1) || err != nil {
			t.Errorf("at %d: %d bytes of %d entries, %v, want %d", now, got, entries, err, want)
		}
	}
	if got, _, _ := s.LiveBytes(1, stInt, 1<<40); got != 9 {
		t.Errorf("without a TTL: %d bytes", got)
	}
}

func TestLargest_CountsTheRowsOfAList(t *testing.T) {
	s := newStore(t, testConfig())
	values := section(stValueTTL)
	for _, which := range []string{"1", "2", "3"} {
		values = values.put(string(keyedstate.RowPrefix(nil, []byte("busy")))+"\x01"+which, "1234567890")
	}
	require.NoError(t, s.Apply(1, []keyedstate.Section{values.put("calm", "12345678901234567890123456").Section}, 1000))
	if key, size := s.Largest(1, stValueTTL); string(key) != "busy" || size < 90 {
		t.Errorf("%q with %d bytes", key, size)
	}
}

func TestLongest_NamesTheKeyWhoseValueIsNearItsLimit(t *testing.T) {
	s := newStore(t, testConfig())
	values := section(stValueTTL)
	require.NoError(t, s.Apply(1, []keyedstate.Section{values.put("short", "1").put("busy", "12345678901234567890").put("calm", "123456789012").Section}, 1000))
	if key, size := s.Longest(1, stValueTTL, 10); string(key) != "busy" || size < 20 {
		t.Errorf("%q with %d bytes", key, size)
	}
	if key, size := s.Longest(1, stValueTTL, 1000); key != nil || size != 0 {
		t.Errorf("%q with %d bytes", key, size)
	}
}
