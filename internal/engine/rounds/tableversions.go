package rounds

import (
	"bytes"
	"encoding/base64"

	"github.com/holdfast-io/holdfast/internal/engine/jsoncodec"
	"github.com/holdfast-io/holdfast/internal/engine/statecodec"
	"github.com/holdfast-io/holdfast/internal/engine/window"
)

// asOfValues is like rowValues, for an as-of join. That join stores each version of a table's row as the JSON of a list of rows.
type asOfValues struct{ rowValues }

// Codec implements chain.OpaqueValues.
func (v asOfValues) Codec(name string) any {
	if name != window.RightState {
		return v.rowValues.Codec(name)
	}
	return statecodec.Codec[[]Row]{Name: "json", Mutable: true, Encode: jsoncodec.Append[[]Row], Decode: new(lastVersion).decode}
}

// lastVersion holds the version that was decoded last, which the next value of a hot key needs again. No caller changes a version.
type lastVersion struct {
	stored []byte
	rows   []Row
}

func (v *lastVersion) decode(stored []byte) ([]Row, error) {
	if v.rows != nil && bytes.Equal(stored, v.stored) {
		return v.rows, nil
	}
	rows, err := decodeVersion(stored)
	if err == nil && len(stored) <= blockBytes {
		v.stored, v.rows = append(v.stored[:0], stored...), rows
	}
	return rows, err
}

// decodeVersion decodes a version of a row. The join does that for each value, so the usual form takes no parser.
func decodeVersion(stored []byte) ([]Row, error) {
	text, begins := bytes.CutPrefix(stored, []byte(`[{"Key":null,"Value":"`))
	text, ends := bytes.CutSuffix(text, []byte(`"}]`))
	if begins && ends {
		if value, err := base64.StdEncoding.AppendDecode([]byte{}, text); err == nil {
			return []Row{{Value: value}}, nil
		}
	}
	return jsoncodec.Decode[[]Row](stored)
}
