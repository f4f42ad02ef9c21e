package scalar

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/spelling"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// typeKinds has the names of pg_type. The parser translates the standard's names, such as INTEGER.
var typeKinds = value.BuiltinKinds()

var similarTypes = map[string]string{
	"timetz": "timestamptz", "money": "numeric", "serial": "integer", "bigserial": "bigint", "string": "text",
	"double": "double precision", "datetime": "timestamp", "tinyint": "smallint", "long": "bigint", "inet": "text", "name": "text",
}

// Type returns the type that a name stands for.
func (b *Binder) Type(n *ast.TypeName) (*planv1.Type, error) {
	t, err := b.elementType(n)
	if err != nil || len(n.ArrayBounds) == 0 {
		return t, err
	}
	t, err = expr.ArrayType(t)
	return t, located(err, n.Location)
}

// elementType ignores the brackets of an array type.
func (b *Binder) elementType(n *ast.TypeName) (*planv1.Type, error) {
	if n.Setof || n.PctType {
		return nil, refusal.Unsupported(n.Location, "SETOF or %TYPE", "name the type of one value")
	}
	t, err := b.namedType(n.Names)
	if err != nil || len(n.Typmods) == 0 {
		return t, located(err, n.Location)
	}
	var numbers []int32
	for _, node := range n.Typmods {
		if node.GetAConst().GetIval() == nil {
			return nil, refusal.At(n.Location, "42601", "type modifiers must be integers")
		}
		numbers = append(numbers, node.GetAConst().GetIval().Ival)
	}
	modifier, err := typeModifier(t.Kind, numbers)
	return &planv1.Type{Kind: t.Kind, Modifier: &modifier}, located(err, n.Location)
}

func (b *Binder) namedType(parts []*ast.Node) (*planv1.Type, error) {
	name, _ := builtinName(parts)
	if kind, ok := typeKinds[name]; ok {
		b.noteName(planv1.UseKind_USE_KIND_TYPE, parts)
		return value.TypeOf(kind), nil
	}
	if b.Enum != nil && len(parts) <= 2 {
		if t, err := b.Enum(lastName(parts[:len(parts)-1]), lastName(parts)); t != nil || err != nil {
			return t, err
		}
	}
	missing := refusal.At(-1, "42704", "type %q does not exist or is not supported", name)
	known := append(slices.Sorted(maps.Keys(typeKinds)), "boolean", "smallint", "integer", "bigint", "real", "decimal")
	if nearest := cmp.Or(similarTypes[name], spelling.Nearest(name, known)); nearest != "" {
		return nil, missing.WithHint("did you mean %s?", nearest)
	}
	return nil, missing
}

// maxLength is PostgreSQL's limit for the n of varchar(n).
const maxLength = 10 << 20

// typeModifier packs the numbers after a type's name as atttypmod does.
func typeModifier(kind planv1.Kind, numbers []int32) (int32, error) {
	first, second := numbers[0], cmp.Or(numbers[1:]...)
	var rule string
	switch kind {
	case planv1.Kind_KIND_VARCHAR, planv1.Kind_KIND_CHAR:
		if len(numbers) == 1 && first >= 1 && first <= maxLength {
			return first + value.ModifierBias, nil
		}
		rule = fmt.Sprintf("a length from 1 to %d", maxLength)
	case planv1.Kind_KIND_NUMERIC:
		if len(numbers) <= 2 && first >= 1 && max(first, second, -second) <= 1000 {
			return (first<<16 | second&0x7ff) + value.ModifierBias, nil
		}
		rule = "a precision from 1 to 1000, and a scale from -1000 to 1000"
	case planv1.Kind_KIND_TIME, planv1.Kind_KIND_TIMESTAMP, planv1.Kind_KIND_TIMESTAMPTZ:
		if len(numbers) == 1 && first >= 0 {
			return min(first, 6), nil
		}
		rule = "a precision from 0 to 6"
	case planv1.Kind_KIND_INTERVAL: // the parser gives a set of fields, and then any precision
		if len(numbers) == 1 {
			return first<<16 | 0xffff, nil
		}
		return first<<16 | min(second, 6), nil
	default:
		return 0, refusal.At(-1, "42601", "type modifier is not allowed for type %s", value.KindName(kind))
	}
	return 0, refusal.At(-1, value.CodeInvalidParameter, "type %s takes %s", value.KindName(kind), rule)
}

func (b *Binder) typeCast(n *ast.TypeCast) (*planv1.Expr, error) {
	name, _ := builtinName(n.TypeName.Names)
	if name == "unknown" && n.Arg.GetAConst().GetIsnull() || name == "record" && IsStar(n.Arg) { // as pg_get_viewdef prints these
		return b.Bind(n.Arg)
	}
	to, err := b.Type(n.TypeName)
	if err != nil {
		return nil, err
	}
	if elements := n.Arg.GetAArrayExpr(); elements != nil && to.Kind == planv1.Kind_KIND_ARRAY {
		return b.arrayConstructor(elements, to)
	}
	return b.cast(n.Arg, to)
}

func (b *Binder) cast(n *ast.Node, to *planv1.Type) (*planv1.Expr, error) {
	e, err := b.Bind(n)
	if err != nil {
		return nil, err
	}
	if isLiteral(e) {
		return b.Coerce(e, to, Explicit, Offset(n))
	}
	return b.Coerce(e, to, Explicit, -1)
}

// collations has the collations that mean the same in every database that has them.
var collations = map[string]struct{ provider, locale string }{
	"C": {"c", "C"}, "POSIX": {"c", "POSIX"}, "ucs_basic": {"c", "C"}, "C.utf8": {"c", "C.utf8"}, "pg_c_utf8": {"b", "C.UTF-8"},
	"en_US": {"c", "en_US.utf8"}, "en_US.utf8": {"c", "en_US.utf8"},
	"unicode": {"i", "und"}, "und-x-icu": {"i", "und"}, "en-x-icu": {"i", "en"}, "en-US-x-icu": {"i", "en-US"},
}

func (b *Binder) collate(n *ast.CollateClause) (*planv1.Expr, error) {
	e, err := b.Bind(n.Arg)
	if err != nil {
		return nil, err
	}
	name, _ := builtinName(n.Collname)
	known, ok := collations[name]
	if ok || name == "default" {
		b.noteName(planv1.UseKind_USE_KIND_COLLATION, n.Collname)
	}
	if name == "default" {
		return expr.Collate(e, nil)
	}
	if !ok {
		return nil, unsupported(fmt.Sprintf("COLLATE %q", name), `write COLLATE "C", with the quotes`)
	}
	return expr.Collate(e, &planv1.Collation{Name: name, Provider: known.provider, Collate: known.locale, Ctype: known.locale})
}
