package pgquery

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/lists"
)

// Quote returns a name as an SQL identifier.
func Quote(name string) string { return `"` + strings.ReplaceAll(name, `"`, `""`) + `"` }

// Literal returns a text as an SQL constant.
func Literal(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}

// JSON returns the JSON of a value that consists of strings, numbers, booleans and times.
func JSON(plain any) string {
	text, _ := json.Marshal(plain) // such a value cannot fail
	return string(text)
}

// JSONArray is like [JSON], but gives an empty array for nil.
func JSONArray[T any](elements []T) string { return JSON(append([]T{}, elements...)) }

// Parameters returns texts as the parameters of a statement.
func Parameters(args ...string) [][]byte {
	return lists.Map(args, func(arg string) []byte { return []byte(arg) })
}

// Array returns the text of an array whose elements need no quotes, such as OIDs.
func Array[T any](elements []T) string {
	return strings.NewReplacer("[", "{", " ", ",", "]", "}").Replace(fmt.Sprint(elements))
}

// SetLocal returns a statement that changes some settings until the end of the transaction, whatever the search path is.
func SetLocal(settings map[string]string) string {
	return "SELECT pg_catalog.count(pg_catalog.set_config(key, value, true)) FROM pg_catalog.json_each_text(" + Literal(JSON(settings)) + ")"
}

// List applies a format to each name in quotes, and joins the results with commas.
func List(names []string, format string) string {
	return lists.Join(names, ", ", func(name string) string { return fmt.Sprintf(format, Quote(name)) })
}

// Numbered returns `count` texts that consist of a prefix and a number, from `first` on.
func Numbered(prefix string, first, count int) (all []string) {
	for i := range count {
		all = append(all, fmt.Sprint(prefix, first+i))
	}
	return all
}

// AppendInts appends 32-bit integers in the binary format.
func AppendInts(dst []byte, all ...int) []byte {
	for _, n := range all {
		dst = binary.BigEndian.AppendUint32(dst, uint32(n))
	}
	return dst
}

// BeginArray appends the start of an array in the binary format. Each element then follows its length, which is -1 for a null.
func BeginArray(dst []byte, elementType, length int) []byte {
	const dimensions, mayHaveNulls, lowerBound = 1, 1, 1
	return AppendInts(dst, dimensions, mayHaveNulls, elementType, length, lowerBound)
}
