// Package builtin provides the operators that programs in all languages use by name: distinct and top. The operators never decode a
// program's values, so one implementation serves all languages. See "Built-in operators" in ../DESIGN.md.
package builtin

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/rounds"
	"github.com/holdfast-io/holdfast/internal/engine/window"
)

// operators lists the built-in operators by name.
var operators = map[string]operator{
	"distinct": {add: addDistinct, properties: []string{"ttl-ms"}},
	"top":      {add: addTop, properties: []string{"n", "order"}, windowed: true},
}

type operator struct {
	// `add` validates the properties and adds the operator to the input stream's graph.
	add func(in *Input, uid string, spec Spec) (*Output, error)
	// properties lists the properties that the operator knows, without TypeProperty.
	properties []string
	// windowed is set if the operator works on windows.
	windowed bool
}

// Input is the stream that an operator takes. The value of each row is a [Record].
type Input = chain.KeyedStream[string, rounds.Row]

// Output is the stream that an operator emits. The value of each row is a [Record].
type Output = chain.Stream[rounds.Row]

// TypeProperty is a property of every operator. This property names the encoding of the program's values, so that a new version of
// the program does not read stored values as another type.
const TypeProperty = "type"

// Spec is a program's request for an operator.
type Spec struct {
	Name       string
	Properties map[string]string
	// Windows is nil unless the operator works on windows.
	Windows *window.Plan
}

// Add adds a built-in operator to the graph that `in` belongs to.
func Add(in *Input, uid string, spec Spec) (*Output, error) {
	op, known := operators[spec.Name]
	if !known {
		names := strings.Join(slices.Sorted(maps.Keys(operators)), ", ")
		return nil, fmt.Errorf("the built-in operator must be one of %s, got %.40q; a newer operator needs newer nodes", names, spec.Name)
	}
	if err := op.check(spec); err != nil {
		return nil, fmt.Errorf("%s: %w", spec.Name, err)
	}
	out, err := op.add(in, uid, spec)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", spec.Name, err)
	}
	out.Node.Name = strings.ToUpper(spec.Name[:1]) + spec.Name[1:] + ": " + uid
	return out.Returns(rounds.Rows{}), nil
}

func (op operator) check(spec Spec) error {
	for _, name := range slices.Sorted(maps.Keys(spec.Properties)) {
		if name != TypeProperty && !slices.Contains(op.properties, name) {
			return fmt.Errorf("the operator has no property %.40q; the operator has %s", name, strings.Join(op.properties, ", "))
		}
	}
	switch {
	case op.windowed && spec.Windows == nil:
		return errors.New("the operator needs windows")
	case !op.windowed && spec.Windows != nil:
		return errors.New("the operator takes no windows")
	case op.windowed && spec.Windows.Late != nil:
		return errors.New("the operator has no output for late records; remove that output")
	case op.windowed && spec.Windows.Assigner.IsByCount():
		return errors.New("the operator needs windows of time, got count windows")
	}
	return nil
}

// number returns the value of a property, which must be an integer from 1 to `most`. `what` describes the value in error messages.
func (s Spec) number(property, what string, most int64) (int64, error) {
	n, err := strconv.ParseInt(s.Properties[property], 10, 64)
	if err != nil || n < 1 || n > most {
		return 0, fmt.Errorf("%s must be a whole number from 1 to %d, got %.40q", what, most, s.Properties[property])
	}
	return n, nil
}

// `computes` returns the text that describes the operator in the operator's definition. A new version of a program takes over the
// operator's state only if this text stays the same, so `settings` must include every property on which the stored state depends.
func (s Spec) computes(settings ...string) string {
	words := append([]string{s.Name}, settings...)
	if typ := s.Properties[TypeProperty]; typ != "" {
		words = append(words, "of", typ)
	}
	return strings.Join(words, " ")
}
