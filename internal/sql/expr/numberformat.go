package expr

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
)

var numberTemplate = regexp.MustCompile(`^(FM|fm)?([09](?:,?[09]){0,99})(?:\.([09]{1,99}))?(%?)$`)

// numberFormat is a format of to_char for a number.
type numberFormat struct {
	unpadded                bool
	whole, decimals, suffix string
}

func numberToChar(c *call) (Func, error) {
	source, err := c.constantText(1, "format")
	parts := numberTemplate.FindStringSubmatch(source)
	if parts == nil {
		return nil, cmp.Or(err, unsupported("the format "+value.Quote(source), "use FM, 9, 0, commas and a point, as in 'FM999,990.00'"))
	}
	format := numberFormat{parts[1] != "", parts[2], parts[3], parts[4]}
	numericType := value.TypeOf(numeric)
	return c.on(0, func(v value.Value) (value.Value, error) {
		if c.kind(0) != numeric {
			v = value.Numeric(v.Int(), 0)
		}
		if v.IsSpecial() {
			return null, value.Errorf(value.CodeUnsupported, "to_char of NaN or infinity is not supported")
		}
		v, err := value.Round(v, len(format.decimals))
		if err != nil {
			return null, err
		}
		return value.Text(format.apply(string(value.AppendText(nil, c.Session, numericType, v)))), nil
	})
}

// apply lays out a printed number that has the format's decimals.
func (f numberFormat) apply(printed string) string {
	printed, negative := strings.CutPrefix(printed, "-")
	whole, decimals, _ := strings.Cut(printed, ".")
	if places := len(f.whole) - strings.Count(f.whole, ","); len(whole) > places {
		whole, decimals = strings.Repeat("#", places), strings.Repeat("#", len(decimals))
	}
	if f.unpadded {
		decimals = decimals[:max(len(strings.TrimRight(decimals, "0")), strings.LastIndex(f.decimals, "0")+1)]
	}
	if whole == "0" && decimals != "" {
		whole = ""
	}
	out := f.group(whole)
	if negative {
		out = "-" + out
	}
	if !f.unpadded {
		out = strings.Repeat(" ", len(f.whole)+1-len(out)) + out
	}
	if f.decimals != "" {
		out += "." + decimals
	}
	return out + f.suffix
}

// group fills the places before the point from the right, as long as there are digits or the format has zeros.
func (f numberFormat) group(digits string) string {
	out := []byte(f.whole)
	start := len(out)
	for ; digits != "" || strings.Contains(f.whole[:start], "0"); start-- {
		if out[start-1] != ',' {
			digits = cmp.Or(digits, "0")
			out[start-1], digits = digits[len(digits)-1], digits[:len(digits)-1]
		}
	}
	return string(out[start:])
}
