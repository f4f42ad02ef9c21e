package api

import (
	"fmt"
	"go/constant"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
)

const modulePath = "github.com/holdfast-io/holdfast"

// TestGo compares the exported API of the Go client and its public packages.
func TestGo(t *testing.T) {
	keepsPromise(t, "go.txt", exportedBy(t, "clients/go/..."))
}

// exportedBy describes the public packages that match some patterns, which are relative to the module.
func exportedBy(t *testing.T, patterns ...string) []string {
	t.Helper()
	compiled, matched := compiledPackages(t, patterns)
	open := func(path string) (io.ReadCloser, error) { return os.Open(compiled[path]) }
	imports := importer.ForCompiler(token.NewFileSet(), "gc", open)
	var today []string
	for _, path := range matched {
		if strings.Contains(path, "/internal") || strings.Contains(path, "/examples/") {
			continue
		}
		pkg, err := imports.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		today = append(today, exported(pkg)...)
	}
	slices.Sort(today)
	return today
}

// compiledPackages returns the packages that match, and the files with their types and with those of all that they import.
func compiledPackages(t *testing.T, patterns []string) (files map[string]string, matched []string) {
	t.Helper()
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}}\t{{.Export}}\t{{.DepOnly}}"}
	for _, pattern := range patterns {
		args = append(args, modulePath+"/"+pattern)
	}
	files = map[string]string{}
	for line := range strings.Lines(check.Run(t, os.Environ(), "go", args...)) {
		fields := strings.Split(strings.TrimSpace(line), "\t")
		files[fields[0]] = fields[1]
		if fields[2] == "false" {
			matched = append(matched, fields[0])
		}
	}
	return files, matched
}

// exported describes each exported name of a package, one a line. Names of parameters are no part of it.
func exported(pkg *types.Package) []string {
	w := writer{pkg: short(pkg)}
	for _, name := range pkg.Scope().Names() {
		if !token.IsExported(name) {
			continue
		}
		switch object := pkg.Scope().Lookup(name).(type) {
		case *types.Const:
			w.constant(object)
		case *types.Var:
			w.add("var %s %s", name, w.typ(object.Type()))
		case *types.Func:
			signature := object.Signature()
			w.add("func %s%s%s", name, w.typeParams(signature.TypeParams()), w.signature(signature))
		case *types.TypeName:
			w.typeName(object)
		}
	}
	return w.lines
}

// short is the path of a package without the module's.
func short(pkg *types.Package) string { return strings.TrimPrefix(pkg.Path(), modulePath+"/") }

type writer struct {
	pkg   string
	lines []string
}

func (w *writer) add(format string, args ...any) {
	w.lines = append(w.lines, w.pkg+": "+fmt.Sprintf(format, args...))
}

func (w *writer) constant(c *types.Const) {
	value := c.Val().ExactString()
	if c.Name() == "Version" && c.Val().Kind() == constant.String {
		value = "..."
	}
	w.add("const %s %s = %s", c.Name(), w.typ(c.Type()), value)
}

func (w *writer) typeName(object *types.TypeName) {
	if alias, ok := object.Type().(*types.Alias); ok {
		w.add("type %s = %s", object.Name(), w.typ(alias.Rhs()))
		return
	}
	named := object.Type().(*types.Named)
	head := object.Name() + w.typeParams(named.TypeParams())
	switch under := named.Underlying().(type) {
	case *types.Struct:
		w.add("type %s struct", head)
		for field := range under.Fields() {
			if field.Exported() {
				w.add("type %s struct, %s %s", object.Name(), field.Name(), w.typ(field.Type()))
			}
		}
	case *types.Interface:
		w.interfaceType(object.Name(), head, under)
		return
	default:
		w.add("type %s %s", head, w.typ(under))
	}
	w.methods(object.Name(), "", named)
	w.methods(object.Name(), "*", types.NewPointer(named))
}

// interfaceType also names all methods at once if others may implement the interface: one more would break them.
func (w *writer) interfaceType(name, head string, t *types.Interface) {
	var methods []string
	sealed := false
	for method := range t.Methods() {
		if !method.Exported() {
			sealed = true
			continue
		}
		methods = append(methods, method.Name())
		w.add("type %s interface, %s%s", name, method.Name(), w.signature(method.Signature()))
	}
	switch {
	case !t.IsMethodSet():
		w.add("type %s %s", head, w.typ(t))
	case sealed:
		w.add("type %s interface", head)
	default:
		w.add("type %s interface { %s }", head, strings.Join(methods, ", "))
	}
}

func (w *writer) methods(name, pointer string, t types.Type) {
	for method := range types.NewMethodSet(t).Methods() {
		if method.Obj().Exported() {
			w.add("method (%s%s) %s%s", pointer, name, method.Obj().Name(), w.signature(method.Type().(*types.Signature)))
		}
	}
}

// typeParams are named by their position, as in [$0, $1 any].
func (w *writer) typeParams(params *types.TypeParamList) string {
	if params.Len() == 0 {
		return ""
	}
	var out []string
	for param := range params.TypeParams() {
		out = append(out, w.typ(param)+" "+w.typ(param.Constraint()))
	}
	return "[" + strings.Join(out, ", ") + "]"
}

func (w *writer) signature(s *types.Signature) string {
	params := w.tuple(s.Params(), s.Variadic())
	results := w.tuple(s.Results(), false)
	switch s.Results().Len() {
	case 0:
		return "(" + params + ")"
	case 1:
		return "(" + params + ") " + results
	}
	return "(" + params + ") (" + results + ")"
}

func (w *writer) tuple(t *types.Tuple, variadic bool) string {
	out := make([]string, 0, t.Len())
	for v := range t.Variables() {
		out = append(out, w.typ(v.Type()))
	}
	if variadic {
		out[len(out)-1] = "..." + strings.TrimPrefix(out[len(out)-1], "[]")
	}
	return strings.Join(out, ", ")
}

// typ is a type without the names of parameters, which types.TypeString has.
func (w *writer) typ(t types.Type) string {
	switch t := t.(type) {
	case *types.TypeParam:
		return fmt.Sprintf("$%d", t.Index())
	case *types.Signature:
		return "func" + w.signature(t)
	case *types.Pointer:
		return "*" + w.typ(t.Elem())
	case *types.Slice:
		return "[]" + w.typ(t.Elem())
	case *types.Map:
		return "map[" + w.typ(t.Key()) + "]" + w.typ(t.Elem())
	case *types.Named:
		return w.named(t.Obj(), t.TypeArgs())
	case *types.Alias:
		return w.named(t.Obj(), t.TypeArgs())
	}
	return types.TypeString(t, short)
}

func (w *writer) named(object *types.TypeName, args *types.TypeList) string {
	name := object.Name()
	if object.Pkg() != nil {
		name = short(object.Pkg()) + "." + name
	}
	if args.Len() == 0 {
		return name
	}
	out := make([]string, 0, args.Len())
	for arg := range args.Types() {
		out = append(out, w.typ(arg))
	}
	return name + "[" + strings.Join(out, ", ") + "]"
}
