package holdfast_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/format"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
	"github.com/holdfast-io/holdfast/clients/go/kafka"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/require"
)

// The other clients check their columns of the table in tests of the same name.
func TestLanguages_TableIsTrue(t *testing.T) {
	brokers := kafka.Properties{"bootstrap.servers": "unused"}
	_, atLeastOnce := kafka.NewSink("out", brokers).WithFormat(format.JSON()).WithDeliveryGuarantee(sink.AtLeastOnce).Spec()
	source := kafka.NewSource("in", brokers)
	ranksInProgram := yesNo(ranksWithoutCluster(t))
	cells := map[string]string{
		"60 MiB":                yesNo(declares(t, "../../internal/engine/workingcopy", "Divided")),
		"migrations":            yesNo(declares(t, ".", "^Migration$")),
		"savepoints":            yesNo(declares(t, "savepoint", "^Read$") && declares(t, "savepoint", "^Write$")),
		"batch of records":      yesNo(declares(t, ".", "^ProcessBatch$")),
		"`Through`":             yesNo(declares(t, ".", "Through")),
		"late values of a join": yesNo(declares(t, ".", "Join.*(LateData|LateOutput)")),
		"without a cluster":     ranksInProgram,
		"inside `top`":          ranksInProgram,
		"generated records":     yesNo(declares(t, "datagen", "^NewSource$")),
		"files of the program":  yesNo(source.ForNodes() == nil),
		"at-least-once":         yesNo(atLeastOnce == nil),
		"`Prefetch`":            yesNo(declares(t, ".", "^Prefetch$")),
		"Avro in the program":   yesNo(declares(t, "kafka/decoding", "^NewSource$")),
		"before they are sent":  yesNo(declares(t, "../../internal/engine/window", "^Combine$")),
	}
	page, err := os.ReadFile("../../docs/reference/languages.md")
	require.NoError(t, err)
	_, table, _ := strings.Cut(string(page), "| feature | Go |")
	table, _, _ = strings.Cut(table, "\n\n")
	for _, line := range strings.Split(table, "\n")[2:] {
		row, found := strings.Split(line[2:], " | "), "nothing that checks it"
		for words, cell := range cells {
			if strings.Contains(row[0], words) {
				found = cell
				delete(cells, words)
			}
		}
		if row[1] != found {
			t.Errorf("docs/reference/languages.md says %q of %s, but the client has %q", row[1], row[0], found)
		}
	}
	if len(cells) > 0 {
		t.Errorf("docs/reference/languages.md has no rows for %v", cells)
	}
}

func yesNo(has bool) string { return choose(has, "yes", "no") }

func choose(condition bool, then, otherwise string) string {
	if condition {
		return then
	}
	return otherwise
}

// `declares` reports whether the package in a directory has a function, method or type whose name matches the pattern.
func declares(t *testing.T, directory, pattern string) (found bool) {
	files, err := filepath.Glob(filepath.Join(directory, "*.go"))
	require.NoError(t, err)
	matches := regexp.MustCompile(pattern).MatchString
	for _, name := range files {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		require.NoError(t, err)
		for node := range ast.Preorder(file) {
			switch n := node.(type) {
			case *ast.FuncDecl:
				found = found || matches(n.Name.Name)
			case *ast.TypeSpec:
				found = found || matches(n.Name.Name)
			}
		}
	}
	return found
}

func ranksWithoutCluster(t *testing.T) bool {
	test := holdfasttest.New(t)
	in := holdfasttest.NewInput[string](test)
	once := holdfast.Distinct(holdfast.KeyBy(in.Stream, first), "once", time.Second)
	windows := holdfast.WindowAll(once, holdfast.TumblingEventTimeWindows(time.Second))
	out := holdfasttest.NewOutput(test, holdfast.Top(windows, "top", 5, holdfast.Ascending(first)))
	in.SendAt(1, "b", "a", "a")
	test.End()
	return len(out.Take()) == 2
}
