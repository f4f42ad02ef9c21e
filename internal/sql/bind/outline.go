package bind

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant/ast"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/holdfast-io/holdfast/internal/jobname"
)

// Outline returns the name that a script gives its job, or "", and whether the script has a bare SELECT or an EXPLAIN. It needs no catalog.
func Outline(text string) (name string, selects bool, _ error) {
	statements, err := parse(text)
	for _, s := range statements {
		selects = selects || s.Stmt.GetExplainStmt() != nil || s.Stmt.GetSelectStmt() != nil
		n := cmp.Or(s.Stmt.GetExplainStmt().GetQuery(), s.Stmt)
		name = cmp.Or(name, n.GetCreateTableAsStmt().GetInto().GetRel().GetRelname(), n.GetInsertStmt().GetRelation().GetRelname())
		if drop := n.GetDropStmt(); drop.GetRemoveType() == ast.ObjectType_OBJECT_MATVIEW {
			parts := words(drop.Objects[0].GetList().GetItems())
			name = cmp.Or(name, parts[len(parts)-1])
		}
	}
	return JobName(name), selects, err
}

// FirstResult returns the schema, if it is given, and the name of a script's first materialized view or target of INSERT.
func FirstResult(text string) (schema, name string) {
	statements, _ := parse(text) // Outline reports the error
	for _, s := range statements {
		n := cmp.Or(s.Stmt.GetExplainStmt().GetQuery(), s.Stmt)
		if v := cmp.Or(n.GetCreateTableAsStmt().GetInto().GetRel(), n.GetInsertStmt().GetRelation()); v != nil {
			return v.Schemaname, v.Relname
		}
	}
	return "", ""
}

// Setting returns the value that the last SET of a name gives it, and whether there is one. It needs no catalog.
func Setting(text, name string) (setting string, given bool) {
	statements, _ := parse(text) // Bind reports the errors
	for _, s := range statements {
		if set := s.Stmt.GetVariableSetStmt(); set.GetName() == name && len(set.Args) == 1 {
			setting, _ = literal(set.Args[0])
			given = true
		}
	}
	return setting, given
}

// WithoutSecrets returns the statements of a valid script, or "" if one of them has an option that must not be stored.
func WithoutSecrets(script string, isSecret func(key, text string) bool) string {
	statements, _ := parse(script)
	var text strings.Builder
	secret := false
	for _, s := range statements {
		visitNodes(s.Stmt, func(node any) {
			option, ok := node.(*ast.DefElem)
			secret = secret || ok && isSecret(option.Defname, option.Arg.GetString_().GetSval())
		})
		rest := script[s.StmtLocation:]
		text.WriteString(rest[:cmp.Or(int(s.StmtLen), len(rest))] + "\n;")
	}
	if secret {
		return ""
	}
	return text.String()
}

// JobName turns the name of a table into a valid name of a job. If characters must be replaced, a checksum keeps names apart.
func JobName(table string) string {
	if table == "" || jobname.Valid(table) {
		return table
	}
	replaced := strings.Map(func(r rune) rune {
		if jobname.Valid(string(r)) {
			return r
		}
		return '_'
	}, table)
	return fmt.Sprintf("%s-%08x", replaced, crc32.ChecksumIEEE([]byte(table)))
}

// Equivalent reports whether two scripts differ only in their layout and comments, and in the options and settings that are ignored.
func Equivalent(a, b string, ignores func(name string) bool) bool {
	essence := func(script string) (all []*ast.Node) {
		statements, _ := parse(script) // Bind reports the errors
		for _, s := range statements {
			if set := s.Stmt.GetVariableSetStmt(); set == nil || !ignores(set.Name) {
				visitNodes(s.Stmt, func(node any) { dropInessentials(node.(proto.Message), ignores) })
				all = append(all, s.Stmt)
			}
		}
		return all
	}
	first := essence(a)
	return len(first) > 0 && slices.EqualFunc(first, essence(b), func(x, y *ast.Node) bool { return proto.Equal(x, y) })
}

// dropInessentials removes the positions of a node, and the ignored options of a server, a user mapping or a foreign table.
func dropInessentials(node proto.Message, ignores func(name string) bool) {
	isIgnored := func(option *ast.Node) bool { return ignores(option.GetDefElem().GetDefname()) }
	switch n := node.(type) {
	case *ast.CreateForeignServerStmt:
		n.Options = slices.DeleteFunc(n.Options, isIgnored)
	case *ast.CreateUserMappingStmt:
		n.Options = slices.DeleteFunc(n.Options, isIgnored)
	case *ast.CreateForeignTableStmt:
		n.Options = slices.DeleteFunc(n.Options, isIgnored)
	}
	m := node.ProtoReflect()
	m.Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		if name := string(f.Name()); strings.HasSuffix(name, "location") || strings.HasSuffix(name, "list_start") || strings.HasSuffix(name, "list_end") {
			m.Clear(f)
		}
		return true
	})
}
