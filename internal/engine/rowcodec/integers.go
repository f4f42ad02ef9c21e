package rowcodec

import (
	"encoding/json"
	"math/big"
	"reflect"
	"regexp"
	"strings"
	"time"
)

var (
	// wholeOrFloat matches a decimal number with an optional fraction and exponent. It accepts only short exponents, so that the
	// expanded digits take little memory.
	wholeOrFloat = regexp.MustCompile(`^-?\d+(\.\d+)?([eE][-+]?\d\d?)?$`)
	isoDuration  = regexp.MustCompile(`^(-?)P(?:(\d+)D)?(?:T((?:[\d.]+[HMS])+))?$`)
)

// decodeInteger reads the other forms of an integer: text, a whole float such as 4.0, and text with units for a time.Duration. It
// reports whether the value had one of these forms and fits into v.
func decodeInteger(raw []byte, v reflect.Value) bool {
	var text string
	if json.Unmarshal(raw, &text) != nil {
		text = string(raw)
	}
	if m := isoDuration.FindStringSubmatch(text); m != nil && v.Type() == reflect.TypeFor[time.Duration]() {
		days := "0" + m[2] + "h"
		d, err := time.ParseDuration(m[1] + strings.Repeat(days, 24) + strings.ToLower(m[3])) // ParseDuration adds the parts, and checks the sum
		v.SetInt(int64(d))
		return err == nil && m[2]+m[3] != ""
	}
	if d, err := time.ParseDuration(text); err == nil && v.Type() == reflect.TypeFor[time.Duration]() { // Protobuf's "90.5s"
		v.SetInt(int64(d))
		return true
	}
	if text = strings.TrimSpace(text); !wholeOrFloat.MatchString(text) {
		return false
	}
	n, ok := new(big.Rat).SetString(text)
	return ok && n.IsInt() && json.Unmarshal([]byte(n.Num().String()), v.Addr().Interface()) == nil
}
