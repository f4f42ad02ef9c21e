package relational

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// keyReader reads columns from the key of a source's current record (rule Q102).
type keyReader struct {
	*fieldParser
	columns []*planv1.Column
	paths   *rows.Paths
	// isJSON is set if a format has decoded the keys. isRaw is set if the table says that they have no format.
	isJSON, isRaw bool
	// `former` is set if the columns of a primary key are read as in release 0.4.0.
	former bool
	// `shared` is the number of fields of the value that the key has too. `own` is the number of columns that may be the whole key.
	shared, own int

	key []byte
	// Once `opened` is set, isObject says whether the key is an object, and `fields` has the JSON of its columns.
	opened, isObject bool
	fields           []rows.Value
}

func newKeyReader(parser *fieldParser, s *planv1.Source) *keyReader {
	relation, format := s.GetRelations()[0], s.GetConnector().GetProperties()["key.format"]
	k := &keyReader{fieldParser: parser, columns: relation.GetColumns(), isRaw: format == "raw", former: s.GetConnector().GetEdition() == 0}
	k.isJSON = !k.isRaw && (format != "" || parser.changes)
	k.fields = make([]rows.Value, len(k.columns))
	inKey := func(c *planv1.Column) bool {
		return catalog.InKey(c) || slices.ContainsFunc(relation.GetKey(), func(i uint32) bool { return k.columns[i].Name == c.Name })
	}
	k.paths = pathsOf(s, inKey)
	for _, c := range declaredColumns(s) {
		switch {
		case c.Metadata == "" && inKey(c):
			k.shared++
		case c.Metadata == catalog.Key && len(c.Field) == 0:
			k.own++
		}
	}
	return k
}

func (k *keyReader) start(key []byte) { k.key, k.opened = key, false }

func (k *keyReader) isNull() bool { return k.key == nil || k.isJSON && rows.Value(k.key).IsNull() }

// open finds the fields of a key that is an object.
func (k *keyReader) open() {
	if k.opened {
		return
	}
	object := k.key
	if !k.former && bytes.HasPrefix(object, []byte(structStart)) {
		object = structAsJSON(string(object))
	}
	k.opened = true
	k.isObject = bytes.HasPrefix(object, []byte("{")) && k.paths.Find(object, k.fields) == nil
}

// structStart begins a key that Kafka Connect's StringConverter has made of a struct, such as Struct{id=7}.
const structStart = "Struct{"

// structAsJSON returns the fields of such a key as an object, or nil.
func structAsJSON(key string) []byte {
	fields, closed := strings.CutSuffix(key[len(structStart):], "}")
	object := []byte{'{'}
	for field := range strings.SplitSeq(fields, ",") {
		name, text, named := strings.Cut(field, "=")
		if !closed || !named {
			return nil
		}
		object = append(append(append(object, rows.Label(name)...), rows.Quote(text)...), ',')
	}
	return rows.Close(object, '}')
}

var errBinaryKey = errors.New(`the record's key is not text; set the option "key.format" to 'registry' for a key with a schema, or to 'kafka' for a binary number`)

// column returns the value of a column in the key, or null.
func (k *keyReader) column(i int) (value.Value, error) {
	c := k.columns[i]
	isOwn := c.Metadata == catalog.Key && len(c.Field) == 0
	isOpaque := value.IsDocument(c.Type) || c.Type.Kind == planv1.Kind_KIND_BYTEA
	k.open()
	switch {
	case k.isNull():
		return value.Value{}, nil
	case isOwn && (k.isRaw || isOpaque && k.own == 1):
	case k.isObject && k.fields[i] != nil:
		return k.parse(c, k.fields[i])
	case isOwn && (!k.isObject || k.own == 1 || isOpaque):
	case k.isObject:
		return value.Value{}, nil
	case c.Metadata == "" && k.shared == 1:
	case !isText(k.key):
		return value.Value{}, errBinaryKey
	default:
		return value.Value{}, errors.New("expected a key with fields, got a plain value")
	}
	return k.whole(c)
}

// whole reads the key as one value.
func (k *keyReader) whole(c *planv1.Column) (value.Value, error) {
	if k.isJSON {
		return k.parse(c, k.key)
	}
	if !catalog.InKey(c) && !c.Binary && (k.former || !k.isRaw) {
		if quoted, err := rows.ParseValue(k.key); err == nil && quoted.IsText() {
			return k.parse(c, quoted)
		}
		if k.former && isText(k.key) {
			return k.parse(c, rows.Quote(string(k.key)))
		}
	}
	v, err := k.parsePlain(c, k.key)
	if errors.Is(err, errNotText) {
		err = errBinaryKey
	}
	return v, err
}

// agrees reports whether a tombstone with the current key would give a column the value v, which was read from `field`.
func (k *keyReader) agrees(i int, field rows.Value, v value.Value) bool {
	if k.isNull() || k.shared == 1 && bytes.Equal(k.key, field.Unquoted()) {
		return true
	}
	k.open()
	if k.isObject && bytes.Equal(k.fields[i], field) {
		return true
	}
	other, err := k.column(i)
	keyOf := func(v value.Value) []byte { return columnsKey(nil, k.columns[i:], []uint32{0}, value.Row{v}) }
	return err == nil && bytes.Equal(keyOf(v), keyOf(other))
}
