package keyed

import (
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/keyedstate"
)

// TestCombine_Golden runs the operations of the file that every client can test
// against.
func TestCombine_Golden(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("..", "..", "clients", "conformance", "values.json"))
	require.NoError(t, err)
	var file struct {
		Operations []struct {
			Name, Kind, Type, Op string
			TTLMs                int64 `json:"ttl_ms"`
			NowMs                int64 `json:"now_ms"`
			Old, Operand, Want   *string
		}
	}
	require.NoError(t, json.Unmarshal(text, &file))
	kinds := map[string]keyedstate.Kind{"VALUE": keyedstate.KindValue, "REDUCING": keyedstate.KindValue, "LIST": keyedstate.KindList, "MAP": keyedstate.KindMap}
	types := map[string]keyedstate.Type{"string": keyedstate.TypeOther, "int64": keyedstate.TypeInt64, "float64": keyedstate.TypeFloat64}
	ops := map[string]keyedstate.Op{"PUT": keyedstate.OpPut, "ADD": keyedstate.OpAdd, "MIN": keyedstate.OpMin, "APPEND": keyedstate.OpAppend, "MAP_PUT": keyedstate.OpMapPut, "MAP_DELETE": keyedstate.OpMapDelete}
	bytes := func(s *string) []byte {
		if s == nil {
			return nil
		}
		b, err := hex.DecodeString(*s)
		require.NoError(t, err)
		return b
	}
	if len(file.Operations) == 0 {
		t.Fatal("the file has no operations")
	}
	for _, c := range file.Operations {
		cfg := keyedstate.StateConfig{Kind: kinds[c.Kind], Type: types[c.Type], TTLMs: c.TTLMs}
		if c.Old != nil {
			require.NoError(t, cfg.CheckStored(bytes(c.Old)))
		}
		require.NoError(t, cfg.CheckOperand(ops[c.Op], bytes(c.Operand)))
		got, kept, err := cfg.Combine(nil, ops[c.Op], bytes(c.Old), c.Old != nil, bytes(c.Operand), c.NowMs)
		if err != nil || kept != (c.Want != nil) || kept && string(got) != string(bytes(c.Want)) {
			t.Errorf("%s: %x, %v, %v", c.Name, got, kept, err)
		}
	}
}
