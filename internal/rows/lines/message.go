package lines

import (
	"bytes"

	"github.com/holdfast-io/holdfast/internal/bom"
	"github.com/holdfast-io/holdfast/internal/rows"
)

// MessageDecoder returns a function that reads a message as one line of a file. Nothing is inferred from other messages.
func (j *JSON) MessageDecoder() rows.Transcoder {
	r := &jsonReader{format: j, spellings: j.spellingsOf(nil)}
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
		return append(dst, row...), err
	}
}
