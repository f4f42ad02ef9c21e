package bind

import (
	"slices"
	"strings"

	"github.com/sqlc-dev/oliphant"
	"github.com/sqlc-dev/oliphant/ast"

	"github.com/holdfast-io/holdfast/internal/sql/refusal"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

// viewColumn is a column of a database's view, which has privileges of its own.
type viewColumn struct {
	view *foreignTable
	name string
}

func markViewColumns(r *relation, view *foreignTable) {
	for i := range r.fields {
		r.fields[i].origin = &viewColumn{view, r.fields[i].name}
	}
	r.tables[0].fields = r.fields
}

// note records that the script reads the column, which may be nil.
func (c *viewColumn) note(offset int32) {
	if c != nil {
		c.view.server.uses.Add(&planv1.Use{Kind: planv1.UseKind_USE_KIND_VIEW_COLUMN, Name: c.name, Relation: c.view.QuotedName()}, offset)
	}
}

// checkUses refuses a name that has another meaning in its database. The sources get the uses, and keep checking them (rule Q27).
func (b *binder) checkUses() error {
	b.noteBackslashes()
	for _, use := range b.scalar.Uses.All {
		if s := b.serverOf(use); s != nil {
			s.uses.Add(use, b.scalar.Uses.Offsets[use])
		}
	}
	for _, s := range b.connected {
		var tables []string
		for _, t := range s.tables {
			if t.source != nil {
				tables = append(tables, t.QuotedName())
			}
		}
		switch conflict, err := s.database.CheckUses(b.ctx, s.uses.All, tables); {
		case err != nil:
			return err
		case conflict != nil:
			return refusal.At(s.uses.Offsets[conflict.Use], "0A000", "%s", conflict.Cause).WithHint("%s", conflict.Remedy)
		case s.source != nil:
			s.source.Assumptions = &planv1.Assumptions{Uses: s.uses.All}
			if slices.ContainsFunc(s.uses.All, isReader) {
				s.source.Assumptions.InliningRules = InliningRules
			}
			if b.delegator != nil && b.isHome(s) {
				s.source.Assumptions.Definitions = b.delegator.definitions
			}
		}
	}
	return nil
}

// serverOf returns the server whose database gives a use its meaning, or nil.
func (b *binder) serverOf(use *planv1.Use) *server {
	switch use.Kind {
	case planv1.UseKind_USE_KIND_FUNCTION:
		if b.functions[use.Name] != nil {
			return nil
		}
	case planv1.UseKind_USE_KIND_ALL_LABELS:
		if b.request.Program != nil { // nothing plans its query again, so it runs until a row has a new label
			return nil
		}
		return b.serverOfEnum(use.Types[0].Name, func(labels []string) bool { return slices.Equal(labels, use.Types[0].Labels) })
	case planv1.UseKind_USE_KIND_LABEL:
		return b.serverOfEnum(use.Types[0].Name, func(labels []string) bool { return slices.Contains(labels, use.Name) })
	}
	return b.home
}

// serverOfEnum returns the first server that has a column of an enum whose labels fit. Otherwise the script has named the enum itself.
func (b *binder) serverOfEnum(name string, fits func(labels []string) bool) *server {
	for _, s := range b.connected {
		for _, t := range s.tables {
			if slices.ContainsFunc(t.Columns, func(c *planv1.Column) bool {
				enum := value.ElementOf(c.Type)
				return enum.Name == name && fits(enum.Labels)
			}) {
				return s
			}
		}
	}
	return b.home
}

// noteBackslashes notes the ordinary strings whose meaning depends on standard_conforming_strings.
func (b *binder) noteBackslashes() {
	scanned, _ := oliphant.Scan(b.request.Text) // the text has been parsed
	for _, t := range scanned.GetTokens() {
		if t.Token == ast.Token_SCONST && b.request.Text[t.Start] == '\'' && strings.Contains(b.request.Text[t.Start:t.End], `\`) {
			b.scalar.Uses.Add(&planv1.Use{Kind: planv1.UseKind_USE_KIND_SETTING, Name: "standard_conforming_strings"}, t.Start)
		}
	}
}
