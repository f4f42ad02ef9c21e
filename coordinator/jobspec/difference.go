package jobspec

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/migration"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/proto/traits"
)

// Limits on how many differences are shown, and on the length of each value.
const maxDifferences, maxShownValue = 8, 64

// What is shown in place of a missing value, and of a whole message.
const notSet, isSet = "not set", "set"

// Difference says how a submitted specification differs from the running job's, as in "the aggregate `delay` was added to operator
// "hourly"" or "checkpoint.interval_ms was changed from 1000 to 5000". Fields are listed in the order of the proto file, and map
// entries in the order of their names.
func Difference(running, submitted *holdfastv1.JobSpec) string {
	d := &differences{phrase: asChange}
	a, b := proto.CloneOf(running), proto.CloneOf(submitted)
	traits.Drop(a)
	traits.Drop(b)
	migration.Drop(a)
	migration.Drop(b)
	operatorsA, operatorsB := a.Operators, b.Operators
	a.Operators, b.Operators = nil, nil
	d.messages("", a.ProtoReflect(), b.ProtoReflect())
	for _, pair := range matchByName(d, "operator", "", operatorsA, operatorsB, (*holdfastv1.Operator).GetUid) {
		d.operator(pair[0], pair[1])
	}
	if d.more > 0 {
		d.found = append(d.found, fmt.Sprintf("and %d more", d.more))
	}
	return strings.Join(d.found, "; ")
}

// `differences` collects the differences between two specifications.
type differences struct {
	// `phrase` describes two values of a property.
	phrase func(path, a, b string) string
	found  []string
	more   int
}

func (d *differences) add(path, running, submitted string) {
	d.note(d.phrase(path, running, submitted))
}

// asChange describes two values of a property as a change from one version to the next.
func asChange(path, running, submitted string) string {
	switch {
	case running == notSet && submitted == isSet:
		return path + " was added"
	case running == notSet:
		return path + " was set to " + submitted
	case submitted == notSet:
		return path + " was removed"
	}
	return fmt.Sprintf("%s was changed from %s to %s", path, running, submitted)
}

func (d *differences) note(difference string) {
	if len(d.found) == maxDifferences {
		d.more++
		return
	}
	d.found = append(d.found, difference)
}

// `messages` compares two messages of the same type, field by field.
func (d *differences) messages(path string, a, b protoreflect.Message) {
	fields := a.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		x, y := a.Get(f), b.Get(f)
		if a.Has(f) == b.Has(f) && x.Equal(y) {
			continue
		}
		name := path + string(f.Name())
		switch {
		case f.Name() == "schema" && f.Kind() == protoreflect.StringKind:
			d.note(path + "the fields of its type have changed")
		case f.Name() == "sql" || f.Name() == "sql_gate":
			d.note(path + "its plan or the settings of its script have changed")
		case f.IsMap():
			d.maps(name, x.Map(), y.Map())
		case f.IsList():
			d.lists(name, f, x.List(), y.List())
		case f.Message() != nil && a.Has(f) && b.Has(f):
			d.messages(name+".", x.Message(), y.Message())
		default:
			d.add(name, shownField(a, f), shownField(b, f))
		}
	}
}

func (d *differences) maps(path string, a, b protoreflect.Map) {
	var keys []string
	for _, m := range []protoreflect.Map{a, b} {
		m.Range(func(k protoreflect.MapKey, _ protoreflect.Value) bool {
			keys = append(keys, k.String())
			return true
		})
	}
	slices.Sort(keys)
	for _, k := range slices.Compact(keys) {
		key := protoreflect.ValueOfString(k).MapKey()
		if a.Has(key) != b.Has(key) || !a.Get(key).Equal(b.Get(key)) {
			d.add(fmt.Sprintf("%s[%q]", path, cutValue(k)), shownEntry(a, key), shownEntry(b, key))
		}
	}
}

func (d *differences) lists(path string, f protoreflect.FieldDescriptor, a, b protoreflect.List) {
	if a.Len() != b.Len() {
		d.add("the number of "+path, strconv.Itoa(a.Len()), strconv.Itoa(b.Len()))
		return
	}
	for i := range a.Len() {
		x, y := a.Get(i), b.Get(i)
		at := fmt.Sprintf("%s[%d]", path, i)
		switch {
		case x.Equal(y):
		case f.Message() != nil:
			d.messages(at+".", x.Message(), y.Message())
		default:
			d.add(at, shownValue(f, x), shownValue(f, y))
		}
	}
}

func shownField(m protoreflect.Message, f protoreflect.FieldDescriptor) string {
	if f.HasPresence() && !m.Has(f) {
		return notSet
	}
	return shownValue(f, m.Get(f))
}

func shownEntry(m protoreflect.Map, k protoreflect.MapKey) string {
	if !m.Has(k) {
		return notSet
	}
	return strconv.Quote(cutValue(m.Get(k).String()))
}

func shownValue(f protoreflect.FieldDescriptor, v protoreflect.Value) string {
	switch {
	case f.Message() != nil:
		return isSet
	case f.Enum() != nil:
		if e := f.Enum().Values().ByNumber(v.Enum()); e != nil {
			return string(e.Name())
		}
	case f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind:
		return strconv.Quote(cutValue(v.String()))
	}
	return cutValue(v.String())
}

func cutValue(s string) string {
	if len(s) <= maxShownValue {
		return s
	}
	return strings.ToValidUTF8(s[:maxShownValue], "") + "…"
}
