package filesource

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/budget"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
)

const (
	// Columns looks at sampleBytes of rows, from at most sampleFiles files, which are spread over the first listedFiles.
	sampleBytes, sampleFiles, listedFiles = 16 << 20, 32, 10_000
	// mostColumns is PostgreSQL's limit for a table.
	mostColumns = 1600
)

// Columns infers the columns of the files that a source would read, from a sample. The types hold for a source that declares those
// columns, and so converts the spellings of numbers, dates and nulls.
func Columns(ctx context.Context, spec connector.Spec, env *connector.Env) ([]*planv1.Column, error) {
	if declared := spec.Properties["columns"]; declared != "" {
		columns, err := rows.ParseColumns(declared)
		return planColumns(columns), err
	}
	untyped := spec
	untyped.Properties = maps.Clone(spec.Properties)
	delete(untyped.Properties, "decimal-separator") // these two need declared columns
	delete(untyped.Properties, "date-order")
	s, err := newSource(untyped, env)
	if err != nil {
		return nil, err
	}
	files, err := s.listSample(ctx)
	if err != nil {
		return nil, err
	}
	g := &guesses{byName: map[string]*guess{}, allText: spec.Properties["format"] == "csv", shortYears: spec.Properties["date-order"] != ""}
	sample := spread(files, sampleFiles)
	if err := s.eachFile(ctx, sample, func(in rows.File) error { return s.guess(in, sampleBytes/len(sample), g) }); err != nil {
		return nil, err
	}
	for i := 0; i < len(files) && s.Partition; i++ {
		g.place = rows.Place{File: files[i].url}
		g.seePartition(files[i].partition())
	}
	if len(g.all) == 0 {
		return nil, fmt.Errorf("%s has no row from which to infer columns; declare them with CREATE FOREIGN TABLE", files[0].url)
	}
	for _, c := range g.all {
		c.settle()
	}
	for again := true; again && err == nil; {
		again, err = g.try(ctx, spec, env, sample)
	}
	columns := planColumns(g.columns())
	for i, c := range columns {
		c.Inferred = true
		c.WhyText, c.MostlyTyped = g.all[i].whyText()
	}
	return columns, err
}

// declareTable tells the format about the columns that a SQL job declares but does not use (rule Q101 of internal/sql).
func (s *fileSource) declareTable() error {
	all, err := rows.ParseColumns(s.spec.SQL.GetSource().GetDeclaration().GetFormatColumns())
	if format, ok := s.format.(interface{ Declare(rows.Columns) }); ok && all != nil {
		format.Declare(all)
	}
	return err
}

// markInferred tells the format which columns of a SQL job have their types from a sample.
func (s *fileSource) markInferred() {
	format, ok := s.format.(interface{ MarkInferred(column string) })
	if !ok {
		return
	}
	for _, relation := range s.spec.SQL.GetSource().GetRelations() {
		for _, c := range relation.GetColumns() {
			if c.GetInferred() {
				format.MarkInferred(c.GetName())
			}
		}
	}
}

// listSample returns the first files that are not empty, by name.
func (s *fileSource) listSample(ctx context.Context) (files []*file, _ error) {
	for _, p := range s.paths {
		_, err := p.list(ctx, func(f *file) error {
			if f.Size > 0 {
				files = append(files, f)
			}
			if len(files) >= listedFiles {
				return errFound
			}
			return nil
		})
		if err != nil && !errors.Is(err, errFound) {
			return nil, err
		}
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("the nodes find no file for %s; empty files, and names that begin with a dot or an underscore, do not count", strings.Join(s.spec.Topics, ", "))
	}
	slices.SortFunc(files, func(a, b *file) int { return strings.Compare(a.url, b.url) })
	return files, nil
}

// spread returns at most n of the files, including the first and the last.
func spread(files []*file, n int) (some []*file) {
	if len(files) <= n {
		return files
	}
	for i := range n {
		some = append(some, files[i*(len(files)-1)/(n-1)])
	}
	return some
}

func (s *fileSource) eachFile(ctx context.Context, files []*file, read func(rows.File) error) error {
	for _, f := range files {
		c, err := openContent(ctx, f)
		if err != nil {
			return err
		}
		in := rows.File{ReaderAt: c, Name: f.url, Size: f.Size, Memory: budget.NewBuffer(ctx), TempDir: f.env.TempDir}
		if s.Partition {
			in.Partition = f.partition()
		}
		err = read(in)
		in.Memory.Release()
		c.close()
		if err != nil {
			return err
		}
	}
	return nil
}

// eachRow passes the first rows of a file to `take`, or the reasons why they have failed. It adds the names of a header to g.
func (s *fileSource) eachRow(in rows.File, room int, g *guesses, take func(row []byte, failure error) error) error {
	const overhead = 32 // so that failed records use up the room too
	r, err := s.format.NewReader(in, nil)
	if err != nil {
		return err
	}
	defer r.Close()
	if header, ok := r.(interface{ Names() []string }); ok {
		for _, name := range header.Names() {
			g.column(name)
		}
	}
	for room > 0 {
		row, err := r.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		g.place = r.Place()
		if failed, ok := errors.AsType[*rows.FailedRecord](err); ok {
			err = take(nil, failed.Err)
		} else if err == nil {
			err = take(row, nil)
		}
		if err != nil {
			return err
		}
		room -= len(row) + overhead
	}
	return nil
}

// selfDescribing is a format whose files name the types of their columns.
type selfDescribing interface {
	Schema(rows.File) (rows.Columns, error)
}

func (s *fileSource) guess(in rows.File, room int, g *guesses) error {
	in.Partition = nil
	if format, ok := s.format.(selfDescribing); ok {
		columns, err := format.Schema(in)
		for _, c := range columns {
			g.column(c.Name).widen(c.Type.Kind)
		}
		return err
	}
	return s.eachRow(in, room, g, func(row []byte, _ error) error {
		for fields := rows.Fields(row); fields.Next(); {
			g.see(g.column(string(fields.Name)), fields.Value, g.allText)
			if len(g.all) > mostColumns {
				return fmt.Errorf("%s has more than %d different fields; declare the columns with CREATE FOREIGN TABLE", in.Name, mostColumns)
			}
		}
		return nil
	})
}

// `try` reads the sample with the guessed types. A column that only looks like numbers or dates becomes text. It reports whether one has.
func (g *guesses) try(ctx context.Context, spec connector.Spec, env *connector.Env, sample []*file) (changed bool, _ error) {
	if !slices.ContainsFunc(g.all, func(c *guess) bool { return c.isSpelled && c.kind != rows.String }) {
		return false, nil
	}
	spec.Properties = maps.Clone(spec.Properties)
	spec.Properties["columns"] = g.columns().String()
	s, err := newSource(spec, env)
	if err != nil {
		return false, err
	}
	demote := func(_ []byte, failure error) error {
		rejection, ok := errors.AsType[*rows.Rejection](failure)
		if !ok {
			return nil
		}
		if c := g.byName[rejection.Column]; c != nil && c.isSpelled && c.kind != rows.String {
			c.kind = rows.String
			c.rejection = fmt.Sprintf("in %s, %s", g.place, rejection.Reason)
			changed = true
		}
		return nil
	}
	shown, err := s.conventionsOf(ctx, sample)
	if err != nil {
		return false, err
	}
	err = s.eachFile(ctx, sample, func(in rows.File) error {
		in.Conventions = shown
		return s.eachRow(in, sampleBytes/len(sample), g, demote)
	})
	if errors.As(err, new(*rows.Mismatch)) { // it may concern a column that the query does not use
		err = nil
	}
	return changed, err
}

func planColumns(columns rows.Columns) (all []*planv1.Column) {
	for _, c := range columns {
		all = append(all, &planv1.Column{Name: c.Name, Type: &planv1.Type{Kind: catalog.KindOf(c.Type.Kind)}})
	}
	return all
}
