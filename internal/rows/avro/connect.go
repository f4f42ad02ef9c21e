package avro

import (
	"cmp"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// ConnectTypes returns the function that converts the plain JSON of a Kafka Connect type, or nil if there is none.
type ConnectTypes func(kind, name string, parameters map[string]string) rows.Normalizer

// `converted` wraps the decoder `plain`. If the writer's type has a Kafka Connect conversion, the wrapper applies that conversion
// to the decoder's output.
func (d *decoder) converted(w *node, plain decode) decode {
	if d.connect == nil {
		return plain
	}
	name, _ := w.Props["connect.name"].(string)
	if w.isNamed() {
		name = cmp.Or(name, w.name)
	}
	given, _ := w.Props["connect.parameters"].(map[string]any)
	parameters := map[string]string{}
	for key, value := range given {
		parameters[key], _ = value.(string)
	}
	convert := d.connect(w.Type, name, parameters)
	if convert == nil {
		return plain
	}
	var value []byte
	return func(dst []byte) ([]byte, error) {
		out, err := plain(dst)
		if err != nil || d.short {
			return out, err
		}
		value = append(value[:0], out[len(dst):]...)
		return convert(out[:len(dst)], value)
	}
}
