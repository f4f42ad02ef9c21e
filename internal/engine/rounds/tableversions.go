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
	// `block` and `room` are what is left of the memory that new versions share.
	block []byte
	room  []Row
}

func (v *lastVersion) decode(stored []byte) ([]Row, error) {
	if v.rows != nil && bytes.Equal(stored, v.stored) {
		return v.rows, nil
	}
	rows, err := v.parse(stored)
	if err == nil && len(stored) <= blockBytes {
		v.stored = append(v.stored[:0], stored...)
		v.rows = rows
	}
	return rows, err
}

// `parse` decodes a version of a row. The join does that for each value, so the usual form takes no parser.
func (v *lastVersion) parse(stored []byte) ([]Row, error) {
	text, begins := bytes.CutPrefix(stored, []byte(`[{"Key":null,"Value":"`))
	text, ends := bytes.CutSuffix(text, []byte(`"}]`))
	if !begins || !ends || len(text) > blockBytes {
		return jsoncodec.Decode[[]Row](stored)
	}
	if v.block == nil || len(text) > len(v.block) {
		v.block = make([]byte, blockBytes)
	}
	n, err := base64.StdEncoding.Decode(v.block, text)
	if err != nil {
		return jsoncodec.Decode[[]Row](stored)
	}
	if len(v.room) == 0 {
		v.room = make([]Row, 64)
	}
	rows := v.room[:1:1]
	rows[0].Value = v.block[:n:n]
	v.room = v.room[1:]
	v.block = v.block[n:]
	return rows, nil
}
