package expr

import (
	"cmp"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

func md5Hex(s string) string {
	sum := md5.Sum([]byte(s))
	return hex.EncodeToString(sum[:])
}

func sha256Sum(s string) string {
	sum := sha256.Sum256([]byte(s))
	return string(sum[:])
}

func toHex(c *call) (Func, error) {
	mask := uint64(math.MaxUint64)
	if c.kind(0) == integer {
		mask = math.MaxUint32
	}
	return c.on(0, func(v value.Value) (value.Value, error) {
		return value.Text(strconv.FormatUint(uint64(v.Int())&mask, 16)), nil
	})
}

// byEncoding returns a function whose second argument names one of the conversions.
func byEncoding(conversions map[string]func(string) (value.Value, error)) builder {
	return func(c *call) (Func, error) {
		name, err := c.constantText(1, "format")
		convert := conversions[asciiAlphabet.lower(name)]
		if convert == nil {
			hint := "use " + strings.Join(slices.Sorted(maps.Keys(conversions)), " or ")
			return nil, cmp.Or(err, unsupported(c.name+" with "+value.Quote(name), hint))
		}
		return c.on(0, func(v value.Value) (value.Value, error) { return convert(v.Text()) })
	}
}

var (
	encode      = byEncoding(map[string]func(string) (value.Value, error){"hex": encodeHex, "base64": encodeBase64})
	decode      = byEncoding(map[string]func(string) (value.Value, error){"hex": value.ParseHex, "base64": decodeBase64})
	convertUTF8 = byEncoding(map[string]func(string) (value.Value, error){"utf8": value.ParseText, "utf-8": value.ParseText})
)

func encodeHex(s string) (value.Value, error) { return limited(hex.EncodeToString([]byte(s))) }

func encodeBase64(s string) (value.Value, error) {
	const bytesPerLine = 57
	var out []byte
	for line := range slices.Chunk([]byte(s), bytesPerLine) {
		out = base64.StdEncoding.AppendEncode(out, line)
		if len(line) == bytesPerLine {
			out = append(out, '\n')
		}
	}
	return limited(string(out))
}

var withoutBlanks = strings.NewReplacer(" ", "", "\t", "")

func decodeBase64(s string) (value.Value, error) {
	decoded, err := base64.StdEncoding.DecodeString(withoutBlanks.Replace(s))
	if err != nil {
		return null, value.Errorf(value.CodeInvalidParameter, "invalid base64: %s", value.Quote(s))
	}
	return value.Text(string(decoded)), nil
}
