package rounds

import (
	"encoding/json"
	"reflect"
	"testing"

	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestLastVersion_ReadsWhatJSONHasWritten(t *testing.T) {
	var last lastVersion
	for _, want := range [][]Row{{}, {{}}, {{Value: []byte{}}}, {{Value: []byte("\xff\xfe?>")}}, {{Key: []byte("k"), Value: []byte("v")}}, {{Value: []byte("a")}, {Value: []byte("b")}}} {
		stored, err := json.Marshal(want)
		require.NoError(t, err)
		if got, err := last.parse(stored); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: expected %q, got %q, %v", stored, want, got, err)
		}
	}
}

func TestInstructions_DecodeVersion(t *testing.T) {
	stored, err := json.Marshal([]Row{{Value: make([]byte, 64)}})
	require.NoError(t, err)
	var last lastVersion
	instructions.Check(t, 1, func(m *instructions.Meter) {
		for m.More() {
			m.Begin()
			_, err := last.parse(stored)
			m.End()
			require.NoError(t, err)
		}
	})
}
