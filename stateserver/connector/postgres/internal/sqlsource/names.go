package sqlsource

import (
	"context"
	"fmt"
	"slices"

	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/capture"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/misfit"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/pgcompute"
)

// plannedType returns an SQL expression for the namedType of a type, whose OID is the given expression. A domain that one of the job's
// tables has counts as its base type, as it does in the plan.
func plannedType(oid string) string {
	return `(WITH RECURSIVE walk (type, modifier, depth) AS (SELECT ` + oid + `, NULL::int, 0 UNION ALL
		SELECT typbasetype, modifier, depth + 1 FROM walk JOIN pg_type d ON d.oid = type WHERE typtype = 'd' AND (depth > 0 OR type IN (TABLE used)))
	SELECT json_build_object('oid', type::int8, 'class', typtype, 'name', ` + postgres.PlanTypeName + `)
	FROM walk JOIN pg_type t ON t.oid = type ORDER BY depth DESC LIMIT 1)`
}

// namesQuery returns the `meanings` of some uses. Its parameters are the uses and the names of the job's tables, as JSON.
var namesQuery = `WITH uses AS (
	SELECT kind, name::name, relation, types -> 0 ->> 'name' AS typename FROM json_to_recordset($1) u (kind int, name text, relation text, types json)),
used AS (SELECT atttypid FROM pg_attribute WHERE attrelid = ANY (ARRAY(SELECT to_regclass(json_array_elements_text($2))::oid))),
objects (kind, name, class, id, types, optional, repeats, implicit, plain) AS (
	SELECT 'FUNCTION', proname, tableoid, oid,
		CASE provariadic WHEN 0 THEN proargtypes::oid[] ELSE array_append((proargtypes::oid[])[0:pronargs - 2], provariadic) END,
		pronargdefaults, provariadic <> 0, false, false
	FROM pg_proc WHERE proname = ANY (ARRAY(SELECT name FROM uses)) AND oid >= 16384 AND pg_function_is_visible(oid)
	UNION ALL SELECT 'OPERATOR', oprname, tableoid, oid, array_remove(ARRAY[oprleft, oprright], 0::oid), 0, false, false, false
	FROM pg_operator WHERE oprname = ANY (ARRAY(SELECT name FROM uses)) AND oid >= 16384 AND pg_operator_is_visible(oid)
	UNION ALL SELECT 'CAST', '', tableoid, oid, ARRAY[castsource, casttarget], 0, false, castcontext = 'i', castmethod <> 'f' FROM pg_cast WHERE oid >= 16384
	UNION ALL SELECT 'TYPE', typname, tableoid, oid, '{}', 0, false, false, false
	FROM pg_type WHERE typname = ANY (ARRAY(SELECT name FROM uses)) AND oid >= 16384 AND pg_type_is_visible(oid)
	UNION ALL SELECT 'COLLATION', collname, tableoid, oid, '{}', 0, false, false, false
	FROM pg_collation WHERE collname = ANY (ARRAY(SELECT name FROM uses)) AND collnamespace <> 'pg_catalog'::regnamespace AND pg_collation_is_visible(oid)
	UNION ALL SELECT 'OPERATOR_CLASS', '', tableoid, oid, ARRAY[opcintype], 0, false, false, false
	FROM pg_opclass WHERE oid >= 16384 AND opcdefault AND opcmethod = (SELECT oid FROM pg_am WHERE amname = 'btree'))
SELECT ARRAY(SELECT json_build_object('kind', kind, 'name', name, 'optional', optional, 'variadic', repeats, 'implicit', implicit, 'plain', plain,
		'description', (SELECT format('%s %s', i.type, i.identity) FROM pg_identify_object(class, id, 0) i),
		'types', ARRAY(SELECT ` + plannedType("parameter") + ` FROM unnest(types) WITH ORDINALITY p (parameter, place) ORDER BY place))
	FROM objects ORDER BY id) AS objects,
	(SELECT json_object_agg(typename, ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = t.oid ORDER BY enumsortorder))
		FROM pg_type t JOIN uses ON typename = format('%s.%I', typnamespace::regnamespace, typname)
		WHERE t.oid IN (SELECT enumtypid FROM pg_enum)) AS labels,
	ARRAY(SELECT format('%s.%s', relation, name) FROM uses JOIN pg_attribute ON attrelid = to_regclass(relation) AND attname = name
		WHERE NOT has_column_privilege(attrelid, attnum, 'SELECT')) AS denied, ` + hiddenRelations + ` AS hidden,
	(SELECT json_object_agg(relation, (SELECT count(*)::text FROM pg_attribute WHERE attrelid = to_regclass(relation) AND attnum > 0 AND NOT attisdropped))
		FROM uses WHERE to_regclass(relation) IS NOT NULL) AS widths,
	json_build_object('transform_null_equals', current_setting('transform_null_equals')::bool, 'array_nulls', NOT current_setting('array_nulls')::bool,
		'standard_conforming_strings', NOT current_setting('standard_conforming_strings')::bool) AS altered`

// `meanings` is what a database says about the names in a query. The planner and the source both ask, so they cannot disagree.
type meanings struct {
	Objects []object
	// Labels has the labels of enums, by the names of the types.
	Labels map[string][]string
	// Denied lists the columns that the user may not read, each after its relation and a dot.
	Denied []string
	// Hidden is the result of hiddenRelations.
	Hidden []string
	// Widths has the number of columns of each relation that exists.
	Widths map[string]string
	// Altered is set for each setting that does not have its default.
	Altered map[string]bool
}

// An object is a function, operator, cast, type, collation or operator class that is visible, and not built in.
type object struct {
	// Kind is the end of a name of planv1.UseKind.
	Kind, Name, Description string
	Types                   []namedType
	Optional                int
	// Plain is set for a cast without a function.
	Variadic, Implicit, Plain bool
}

type namedType struct {
	OID int
	// Class is pg_type.typtype.
	Class, Name string
}

// `parameter` returns the type as in [expr.Rival].
func (t namedType) parameter() *planv1.Type {
	switch {
	case t.Class != "p":
		return postgres.PlanType(t.OID, t.Name, t.Class == "e")
	case t.Name == "anyenum":
		return &planv1.Type{Kind: planv1.Kind_KIND_ENUM}
	case slices.Contains([]string{`"any"`, "anyelement", "anynonarray", "anycompatible", "anycompatiblenonarray"}, t.Name):
		return nil
	}
	return &planv1.Type{Kind: planv1.Kind_KIND_OTHER}
}

func (o object) conversion() expr.Conversion {
	return expr.Conversion{From: o.Types[0].parameter(), To: o.Types[1].parameter()}
}

// `takesOver` reports whether the object gives a use another meaning, given the database's implicit casts.
func (o object) takesOver(use *planv1.Use, implicit []expr.Conversion) bool {
	isCall := use.Kind == planv1.UseKind_USE_KIND_FUNCTION || use.Kind == planv1.UseKind_USE_KIND_OPERATOR
	switch {
	case isCall && o.Implicit: // a plain cast between citext and text, for example, changes no value
		return (!o.Plain || o.Types[0].OID < firstUserOID) && o.conversion().Diverts(use.Name, use.Types)
	case use.Name != o.Name || use.Kind.String() != "USE_KIND_"+o.Kind:
		return false
	case isCall:
		overload := expr.Rival{Parameters: lists.Map(o.Types, namedType.parameter), Optional: o.Optional, Variadic: o.Variadic}
		return overload.Displaces(use.Name, use.Types, implicit)
	case use.Kind == planv1.UseKind_USE_KIND_CAST:
		return !o.Plain && o.conversion().Converts(use.Types[0], use.Types[1])
	case use.Kind == planv1.UseKind_USE_KIND_OPERATOR_CLASS: // the planner has its own rules for the types of extensions
		return use.Types[0].Kind != planv1.Kind_KIND_OTHER && expr.Covers(o.Types[0].parameter(), use.Types[0])
	}
	return true
}

// remedies says what to do about each kind of object, and about each setting.
var remedies = map[string]string{
	"FUNCTION":                    "if you mean the built-in function, write pg_catalog. before its name",
	"TYPE":                        "if you mean the built-in type, write pg_catalog. before its name",
	"COLLATION":                   "if you mean the built-in collation, write pg_catalog. before its name",
	"OPERATOR":                    "if you mean the built-in operator, write it as in OPERATOR(pg_catalog.=)",
	"CAST":                        "write out what the cast computes",
	"OPERATOR_CLASS":              "cast the value to a type with the built-in order, such as text",
	"transform_null_equals":       "write IS NULL",
	"array_nulls":                 "write ARRAY[...]",
	"standard_conforming_strings": "write the string as E'...'",
}

// `conflict` says why a use has another meaning in the database, or returns "".
func (m *meanings) conflict(use *planv1.Use) (cause, remedy string) {
	switch use.Kind {
	case planv1.UseKind_USE_KIND_SETTING:
		if m.Altered[use.Name] {
			return fmt.Sprintf("the database's setting %s changes the meaning of the query", use.Name), remedies[use.Name]
		}
	case planv1.UseKind_USE_KIND_LABEL:
		if enum := use.Types[0].Name; !slices.Contains(m.Labels[enum], use.Name) {
			return fmt.Sprintf("the enum %s no longer has the label %q, which the query names", enum, use.Name), "write the new label"
		}
	case planv1.UseKind_USE_KIND_ALL_LABELS:
		if enum := use.Types[0]; !slices.Equal(m.Labels[enum.Name], enum.Labels) {
			return fmt.Sprintf("the labels of the enum %s have changed, and the query sorts or converts them", enum.Name), "a plan has their order"
		}
	case planv1.UseKind_USE_KIND_WHOLE_ROW:
		if width, exists := m.Widths[use.Relation]; exists && width != use.Name {
			return fmt.Sprintf("the columns of %s have changed, and the query reads its whole rows", use.Relation), "a plan has their list"
		}
	case planv1.UseKind_USE_KIND_VIEW_COLUMN, planv1.UseKind_USE_KIND_GENERATED_COLUMN:
		if slices.Contains(m.Denied, use.Relation+"."+use.Name) {
			return fmt.Sprintf("the user may not read the column %q of %s", use.Name, use.Relation), "have its owner grant SELECT on it"
		}
	case planv1.UseKind_USE_KIND_READER:
		if slices.Contains(m.Hidden, use.Relation+"."+use.Name) {
			return fmt.Sprintf("the caller of a function may not read all rows and columns of %s", use.Relation), "let the database recompute the view"
		}
	default:
		if o := m.rivalOf(use); o != nil {
			return fmt.Sprintf("in this database the query may mean the %s, which Holdfast cannot compute", o.Description), remedies[o.Kind]
		}
	}
	return "", ""
}

func (m *meanings) rivalOf(use *planv1.Use) *object {
	implicit := lists.Map(lists.Filter(m.Objects, func(o object) bool { return o.Implicit }), object.conversion)
	return lists.Pointer(m.Objects, func(o object) bool { return o.takesOver(use, implicit) })
}

// findConflict returns the first use that has another meaning in the session's database and search path, or nil.
func findConflict(ctx context.Context, db *capture.Session, uses []*planv1.Use, tables []string) (*catalog.Conflict, error) {
	if len(uses) == 0 {
		return nil, nil
	}
	var m meanings
	if err := db.Get(ctx, &m, namesQuery, pgquery.JSON(uses), pgquery.JSONArray(tables)); err != nil {
		return nil, err
	}
	for _, use := range uses {
		if cause, remedy := m.conflict(use); cause != "" {
			return &catalog.Conflict{Use: use, Cause: cause, Remedy: remedy}, nil
		}
	}
	return nil, nil
}

// checkUses suspends a job whose names have got another meaning.
func (p premises) checkUses(ctx context.Context, db *capture.Session, tables []string) error {
	switch change, err := (&pgcompute.Session{Conn: db.Conn}).Changed(ctx, p.assumptions.GetDefinitions()); {
	case err != nil:
		return err
	case change != "":
		return misfit.Errorf("%s", change)
	}
	conflict, err := findConflict(ctx, db, p.assumptions.GetUses(), tables)
	if conflict == nil {
		return err
	}
	return misfit.Error{Detail: conflict.Cause, Remedy: conflict.Remedy}
}
