package messageformat

import (
	"testing"

	"github.com/holdfast-io/holdfast/internal/instructions"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
)

func TestInstructions_ReadAvro(t *testing.T) {
	r, golden := goldenAvro(t)
	d, message := decoder(t, r), unhex(t, encode(encoder(t, r), golden[0]))
	instructions.Check(t, 1, func(m *instructions.Meter) {
		for ctx := t.Context(); m.More(); {
			m.Begin()
			_, err := d.Decode(ctx, &Message{Value: message})
			m.End()
			require.NoError(t, err)
		}
	})
}

func countOrder(t *testing.T, schemaType string, writes bool) {
	r, row := registrytest.Start(t), []byte(plainOrder)
	r.Register("t-value", schemaType, orderSchemas[schemaType])
	d, e := decoder(t, r), encoder(t, r)
	message := unhex(t, encode(e, plainOrder))
	instructions.Check(t, 1, func(m *instructions.Meter) {
		for ctx := t.Context(); m.More(); {
			var err error
			m.Begin()
			if writes {
				_, _, err = e.Encode(0, nil, row)
			} else {
				_, err = d.Decode(ctx, &Message{Value: message})
			}
			m.End()
			require.NoError(t, err)
		}
	})
}

func TestInstructions_ReadAvroOrder(t *testing.T) { countOrder(t, "AVRO", false) }
func TestInstructions_WriteAvro(t *testing.T)     { countOrder(t, "AVRO", true) }
func TestInstructions_ReadProtobuf(t *testing.T)  { countOrder(t, "PROTOBUF", false) }
