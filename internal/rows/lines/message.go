package lines

import (
	"bytes"
	"cmp"

	"github.com/holdfast-io/holdfast/internal/bom"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// MessageDecoder returns a function that reads a message as one line of a file. Nothing is inferred from other messages.
// Messages that contradict each other cause a *rows.Mismatch.
func (j *JSON) MessageDecoder() rows.Transcoder {
	own := *j
	own.Conventions = new(rows.Conventions)
	r := &jsonReader{format: &own, spellings: own.spellingsOf(nil)}
	r.prepare()
	return func(dst, message []byte) ([]byte, error) {
		text := bytes.TrimSpace(bom.Trim(message))
		switch string(text) {
		case "":
			return dst, rows.Reject("the message is empty")
		case "null":
			return append(dst, text...), nil
		}
		row, err := r.convert(text)
		if err != nil {
			row, err = r.convertRespelled(text)
		}
		return append(dst, row...), cmp.Or(own.Conventions.Conflict(), err)
	}
}
