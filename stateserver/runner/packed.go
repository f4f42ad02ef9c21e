package runner

import (
	"encoding/binary"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// These are field numbers from simple.proto.
const lengthsField, keyIndexesField protowire.Number = 2, 9

// packer encodes the lengths and key indexes of a call, because the protobuf library would compute the size of these columns twice
// before writing them. The encoded columns become unknown fields of the enclosing messages, which gives the same bytes on the wire.
type packer struct{ fields, numbers []byte }

// reset prepares the packer for the next call.
func (p *packer) reset() { p.fields = p.fields[:0] }

func (p *packer) column(c *rounds.Column) *simplev1.Column {
	b := p.numbers[:0]
	for _, n := range c.Lengths {
		b = binary.AppendUvarint(b, protowire.EncodeZigZag(int64(n)))
	}
	m := &simplev1.Column{Data: c.Data}
	p.set(m, lengthsField, b)
	return m
}

func (p *packer) keyIndexes(c *simplev1.Call, indexes []uint32) {
	b := p.numbers[:0]
	for _, i := range indexes {
		b = binary.AppendUvarint(b, uint64(i))
	}
	p.set(c, keyIndexesField, b)
}

func (p *packer) set(m proto.Message, field protowire.Number, numbers []byte) {
	from := len(p.fields)
	p.fields, p.numbers = protowire.AppendBytes(protowire.AppendTag(p.fields, field, protowire.BytesType), numbers), numbers
	m.ProtoReflect().SetUnknown(p.fields[from:])
}
