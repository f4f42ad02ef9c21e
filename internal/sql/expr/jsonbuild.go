package expr

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

var jsonbType = value.TypeOf(jsonb)

// parseDocument returns the jsonb of a computed text.
func parseDocument(s string) (value.Value, error) {
	if len(s) > value.MaxSize {
		return null, value.ErrTooLarge
	}
	return value.Parse(nil, jsonbType, s)
}

func jsonJoin(left, right value.Value) (value.Value, error) {
	a, b := document(left), document(right)
	if !a.IsObject() || !b.IsObject() {
		a, b = asArray(a), asArray(b)
	}
	var comma value.JSONB
	if min(len(a), len(b)) > len("[]") {
		comma = ","
	}
	return parseDocument(string(a[:len(a)-1] + comma + b[1:]))
}

// rewrite returns a container with changed members. `change` returns "" to drop a member.
func rewrite(j value.JSONB, change func(key, member value.JSONB) value.JSONB) value.JSONB {
	var members []string
	for key, member := range j.Members {
		switch member = change(key, member); {
		case member == "":
		case key == "":
			members = append(members, string(member))
		default:
			members = append(members, string(key+": "+member))
		}
	}
	return j[:1] + value.JSONB(strings.Join(members, ", ")) + j[len(j)-1:]
}

func jsonDelete(c *call) (Func, error) {
	byIndex := c.kind(1) == integer
	return c.onBoth(func(v, which value.Value) (value.Value, error) {
		j, index := document(v), which.Int()
		if !isContainer(j) || byIndex && j.IsObject() {
			return null, value.Errorf(value.CodeInvalidParameter, "cannot delete by %s from a jsonb %s", value.KindName(c.kind(1)), jsonType(j))
		}
		if index < 0 {
			index += memberCount(j)
		}
		return c.found(rewrite(j, func(key, member value.JSONB) value.JSONB {
			index--
			if byIndex && index == -1 || !byIndex && isNamed(key, member, which.Text()) {
				return ""
			}
			return member
		}))
	})
}

func jsonbDeleteAll(c *call) (Func, error) {
	return c.onBoth(func(v, names value.Value) (value.Value, error) {
		switch {
		case len(names.Dimensions()) > 1:
			return null, value.Errorf(value.CodeSubscript, "wrong number of array subscripts")
		case !isContainer(document(v)):
			return null, value.Errorf(value.CodeInvalidParameter, "cannot delete from scalar")
		}
		return c.found(rewrite(document(v), func(key, member value.JSONB) value.JSONB {
			for name := range names.Elements {
				if !name.IsNull() && isNamed(key, member, name.Text()) {
					return ""
				}
			}
			return member
		}))
	})
}

func stripNulls(s string) string { return string(stripMember("", value.JSONB(s))) }

func stripMember(key, member value.JSONB) value.JSONB {
	switch {
	case key != "" && member == "null":
		return ""
	case isContainer(member):
		return rewrite(member, stripMember)
	}
	return member
}

// wholeHours matches a timestamp with its offset in hours, to which JSON adds minutes.
var wholeHours = regexp.MustCompile(`(T.*[-+]\d\d)( BC)?$`)

// appendAsJSON appends a value as to_json converts it.
func (c *call) appendAsJSON(dst []byte, t *planv1.Type, v value.Value) []byte {
	switch {
	case v.IsNull():
		return append(dst, "null"...)
	case t.Kind == array:
		return value.AppendNested(dst, v, "[]", func(dst []byte, v value.Value) []byte { return c.appendAsJSON(dst, t.Element, v) })
	case t.Kind == record:
		return value.AppendObject(dst, t, v, c.appendAsJSON)
	}
	printed := c.textInJSON(t, v)
	if t.Kind == boolean || value.IsDocument(t) || isNumber(t.Kind) && !strings.ContainsAny(printed, "NI") {
		return append(dst, printed...)
	}
	return value.AppendQuoted(dst, printed)
}

// textInJSON returns the text that a scalar has in JSON, without quotes.
func (c *call) textInJSON(t *planv1.Type, v value.Value) string {
	printed := string(value.AppendText(nil, c.Session, t, v))
	switch t.Kind {
	case boolean:
		printed = strconv.FormatBool(v.Bool())
	case timestamp, timestamptz:
		printed = wholeHours.ReplaceAllString(strings.Replace(printed, " ", "T", 1), "$1:00$2")
	}
	return printed
}

// buildJSON returns a function that puts its arguments between two brackets, which may be empty.
func buildJSON(opening, closing string) builder {
	isKey := func(i int) bool { return opening == "{" && i%2 == 0 }
	return func(c *call) (Func, error) {
		comma, colon, finish := ",", ":", parseDocument
		if c.result.Kind == jsonText {
			comma, colon, finish = ", ", " : ", limited
		}
		return func(row value.Row) (value.Value, error) {
			values, err := c.evaluate(make(value.Row, 0, 8), row)
			if err != nil || opening == "" && values[0].IsNull() {
				return null, err
			}
			out, separator := []byte(opening), ""
			for i := 0; i < len(values) && len(out) <= value.MaxSize; i++ {
				out = append(out, separator...)
				switch t := c.exprs[i].Type; {
				case !isKey(i):
					out, separator = c.appendAsJSON(out, t, values[i]), comma
				case values[i].IsNull():
					return null, c.nullKey(i)
				default:
					out, separator = value.AppendQuoted(out, c.textInJSON(t, values[i])), colon
				}
			}
			return finish(string(out) + closing)
		}, c.checkJSONArguments(isKey)
	}
}

func (c *call) nullKey(i int) error {
	if c.result.Kind == jsonText && c.Version >= 16 {
		return value.Errorf(codeNull, "null value not allowed for object key")
	}
	return value.Errorf(value.CodeInvalidParameter, "argument %d: key must not be null", i+1)
}

func (c *call) checkJSONArguments(isKey func(int) bool) (err error) {
	for i, e := range c.exprs {
		switch {
		case value.Has(e.Type, other):
			return unsupported(describeCall(c.name, c.exprs), passedOnHint)
		case isKey(i) && (value.IsDocument(e.Type) || value.IsContainer(e.Type) || i == len(c.exprs)-1):
			return unsupported(describeCall(c.name, c.exprs), "give pairs of a key, which is no document, array or row, and a value")
		}
		for _, t := range value.Scalars(e.Type) {
			if !isMoment(t.Kind) { // JSON has dates in the style of ISO
				err = cmp.Or(err, c.checkOutput(t))
			}
		}
	}
	return err
}

// hasConstantKeys reports whether each key among the arguments of jsonb_build_object is a constant other than NULL.
func hasConstantKeys(args []*planv1.Expr) bool {
	for i := 0; i < len(args); i += 2 {
		if key, _ := collatedConstant(args[i]); key.IsNull() {
			return false
		}
	}
	return true
}
