package main

import (
	"cmp"
	"errors"
	"fmt"
	"go/ast"
	"go/doc"
	"go/doc/comment"
	"go/format"
	"go/parser"
	"go/printer"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

const module, client = "github.com/holdfast-io/holdfast/", "clients/go"

// packagePages returns a page for each public package of the Go client, plus an index page. The result is keyed by file name.
func packagePages() (map[string]string, error) {
	pages := map[string]string{"go/index.md": "# Go API\n\n| package | purpose |\n|---|---|\n"}
	return pages, filepath.WalkDir(client, func(dir string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.IsDir() {
			return err
		}
		if slices.Contains([]string{"internal", "examples", "testdata"}, entry.Name()) {
			return fs.SkipDir
		}
		p, err := readPackage(dir)
		if err != nil {
			return err
		}
		p.writePackage()
		name := pageOf(p.ImportPath)
		pages["go/"+name] = p.text.String()
		pages["go/index.md"] += fmt.Sprintf("| [%s](%s) | %s |\n", p.Name, name, p.Synopsis(p.Doc))
		return p.err
	})
}

func pageOf(importPath string) string {
	return "holdfast" + strings.ReplaceAll(strings.TrimPrefix(importPath, module+client), "/", "-") + ".md"
}

// packagePage writes the documentation of one package as Markdown.
type packagePage struct {
	*doc.Package
	files *token.FileSet
	text  strings.Builder
	err   error
}

func readPackage(dir string) (*packagePage, error) {
	names, err := filepath.Glob(path.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	p, files := &packagePage{files: token.NewFileSet()}, make([]*ast.File, len(names))
	for i, name := range names {
		if files[i], err = parser.ParseFile(p.files, name, nil, parser.ParseComments); err != nil {
			return nil, err
		}
	}
	p.Package, err = doc.NewFromFiles(p.files, files, module+dir)
	return p, err
}

func (p *packagePage) writePackage() {
	fmt.Fprintf(&p.text, "# Go package %s\n\n[All packages](index.md)\n\n", p.Name)
	writeCode(&p.text, "go", fmt.Sprintf("import %q", p.ImportPath))
	p.writeComment(p.Doc, p.Examples)
	p.writeValues(slices.Concat(p.Consts, p.Vars))
	p.writeFuncs("##", "", p.Funcs)
	for _, t := range p.Types {
		fmt.Fprintf(&p.text, "## type %s {#%[1]s}\n\n", t.Name)
		p.writeSyntax("go", t.Decl)
		p.writeComment(t.Doc, t.Examples)
		p.writeValues(slices.Concat(t.Consts, t.Vars))
		p.writeFuncs("###", "", t.Funcs)
		p.writeFuncs("###", t.Name+".", t.Methods)
	}
}

func (p *packagePage) writeValues(values []*doc.Value) {
	for _, v := range values {
		for _, name := range v.Names {
			fmt.Fprintf(&p.text, "<div id=%q></div>\n\n", name)
		}
		p.writeSyntax("go", v.Decl)
		p.writeComment(v.Doc, nil)
	}
}

func (p *packagePage) writeFuncs(level, prefix string, funcs []*doc.Func) {
	for _, f := range funcs {
		fmt.Fprintf(&p.text, "%s %s {#%[2]s}\n\n", level, prefix+f.Name)
		p.writeSyntax("{.go .signature}", f.Decl)
		p.writeComment(f.Doc, f.Examples)
	}
}

func (p *packagePage) writeSyntax(language string, node any) {
	var code strings.Builder
	p.err = errors.Join(p.err, format.Node(&code, p.files, node))
	writeCode(&p.text, language, code.String())
}

func (p *packagePage) writeComment(text string, examples []*doc.Example) {
	markdown := comment.Printer{HeadingLevel: 4, HeadingID: func(*comment.Heading) string { return "" }, DocLinkURL: p.linkTo}
	fmt.Fprintf(&p.text, "%s\n", markdown.Markdown(p.Parser().Parse(text)))
	for _, e := range examples {
		p.writeComment(e.Doc, nil)
		p.writeSyntax(`go title="Example"`, &printer.CommentedNode{Node: e.Code, Comments: e.Comments})
	}
}

// linkTo returns the URL of a name in a comment. Fields and the methods of interfaces have no heading, so a link to one points to
// the enclosing type.
func (p *packagePage) linkTo(link *comment.DocLink) string {
	switch {
	case link.ImportPath == "" && (link.Recv == "" || p.hasMethod(link.Recv, link.Name)):
		return link.DefaultURL("")
	case link.ImportPath == "":
		return "#" + link.Recv
	case strings.HasPrefix(link.ImportPath, module+client) && !strings.Contains(link.ImportPath, "/internal/"):
		return pageOf(link.ImportPath) + "#" + cmp.Or(link.Recv, link.Name)
	}
	return link.DefaultURL("https://pkg.go.dev")
}

func (p *packagePage) hasMethod(receiver, name string) bool {
	return slices.ContainsFunc(p.Types, func(t *doc.Type) bool {
		return t.Name == receiver && slices.ContainsFunc(t.Methods, func(m *doc.Func) bool { return m.Name == name })
	})
}
