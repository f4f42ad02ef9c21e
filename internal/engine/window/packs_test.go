package window

import (
	"bytes"
	"math"
	"testing"

	"github.com/holdfast-io/holdfast/internal/engine/workingcopy"
	"github.com/holdfast-io/holdfast/internal/require"
)

// Checkpoints have these bytes, so they must not change.
const storedValue = "\x00\x00\x00\x00\x00\x00\x00\x07" + "\xff\xff\xff\xff\xff\xff\xff\xfe" + "\x00\x00\x00\x01k" + "\x00\x00\x00\x02{}"

func TestPacks_TheStoredForm(t *testing.T) {
	v := packedValue{place{-2, 7}, []byte("k"), []byte("{}")}
	if got := string(v.appendTo(nil)); got != storedValue {
		t.Errorf("stored %q", got)
	}
	read, rest, err := nextPacked([]byte(storedValue + "x"))
	require.NoError(t, err)
	if read.place != v.place || !bytes.Equal(read.key, v.key) || !bytes.Equal(read.value, v.value) || string(rest) != "x" {
		t.Errorf("read %+v and %q", read, rest)
	}

	p := pack{key: "k", state: LeftState, number: 7, done: place{-2, math.MaxUint64}}
	const timerName = "held:left-values:7:-2:18446744073709551615"
	if p.name() != "left-values:7" || p.timerName() != timerName {
		t.Errorf("the names are %q and %q", p.name(), p.timerName())
	}
	got, found, err := packOf(workingcopy.New(workingcopy.Options{}).NewTimer(0, math.MaxInt64, []byte("k"), timerName))
	require.NoError(t, err)
	if !found || got != p {
		t.Errorf("the timer stands for %+v", got)
	}
}

func TestPacks_AShortOneIsAnError(t *testing.T) {
	for n := range len(storedValue) {
		if _, _, err := nextPacked([]byte(storedValue[:n])); err == nil {
			t.Errorf("%d bytes were read as a value", n)
		}
	}
}
