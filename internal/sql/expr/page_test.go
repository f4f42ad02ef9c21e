package expr

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/holdfast-io/holdfast/internal/require"
)

var update = flag.Bool("update", false, "write the reference page, and add new lines to the golden files")

func TestFunctions_PageIsTheTable(t *testing.T) {
	const path = "../../../docs/reference/sql-functions.md"
	template, err := os.ReadFile("testdata/page.md")
	require.NoError(t, err)
	replacements := []string{
		"{{truncation units}}", codeList(slices.Sorted(maps.Keys(truncationUnits))),
		"{{timestamp patterns}}", codeList(timestampPatterns),
		"{{interval patterns}}", codeList(intervalPatterns),
		"{{parsed patterns}}", codeList(parsedPatterns),
		"{{unicode}}", strings.TrimSuffix(unicode.Version, ".0.0"),
	}
	for _, group := range table {
		replacements = append(replacements, "{{"+group.title+"}}", markdownTable(group.functions))
	}
	want := strings.NewReplacer(replacements...).Replace(string(template))
	if *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
	}
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("%s is out of date (%v): run `make docs`", path, err)
	}
}

func codeList(names []string) string {
	var spans []string
	for _, name := range names {
		if strings.Contains(name, "|") { // it would end the cell
			spans = append(spans, "<code>"+strings.ReplaceAll(name, "|", "&#124;")+"</code>")
		} else {
			spans = append(spans, "`"+cmp.Or(keywords[name], name)+"`")
		}
	}
	return strings.Join(spans, ", ")
}

// markdownTable has one row for all names with the same overloads.
func markdownTable(functions []function) string {
	overloads := map[string][]string{}
	for _, f := range functions {
		for _, s := range byName[f.name] {
			mixed := f.overloads == pairs(integers, "") || f.overloads == pairs(floats, "")
			if s.number == f.number && f.traits&absent == 0 && (!mixed || s.parameter(0) == s.parameter(1)) {
				overloads[f.name] = append(overloads[f.name], "("+s.parameterList()+") → "+s.shortName(s.result))
			}
		}
	}
	var cells []string
	names := map[string][]string{}
	for _, f := range functions {
		cell := strings.Join(overloads[f.name], "; ")
		if f.has(hidden) {
			continue
		}
		if names[cell] == nil {
			cells = append(cells, cell)
		}
		if !slices.Contains(names[cell], f.name) {
			names[cell] = append(names[cell], f.name)
		}
	}
	rows := []string{"| name | arguments and result |", "|---|---|"}
	for _, cell := range cells {
		rows = append(rows, "| "+codeList(names[cell])+" | "+cell+" |")
	}
	return strings.Join(rows, "\n")
}

// CheckGolden compares lines with a file. With -update it adds new lines, but never changes or removes one.
func CheckGolden(t *testing.T, path string, lines []string) {
	stored, err := os.ReadFile(path)
	require.NoError(t, err)
	for line := range strings.Lines(string(stored)) {
		if !slices.Contains(lines, strings.TrimSuffix(line, "\n")) {
			t.Fatalf("stored plans or state depend on this line of %s, which no longer holds: %s", path, line)
		}
	}
	if want := strings.Join(lines, "\n") + "\n"; *update {
		require.NoError(t, os.WriteFile(path, []byte(want), 0o644))
	} else if string(stored) != want {
		t.Errorf("%s lacks new lines: run the test with -update", path)
	}
}

func TestFunctions_KeepTheirNumbers(t *testing.T) {
	var lines []string
	for _, group := range table {
		for i, f := range group.functions {
			if byNumber[f.number] != &group.functions[i] {
				t.Errorf("the number %d is used twice", f.number)
			}
			lines = append(lines, fmt.Sprintf("%d %s (%s)", f.number, f.name, f.overloads))
		}
	}
	for _, o := range Overloads() {
		if o.Result == unknown || slices.Contains(o.Parameters, unknown) {
			t.Errorf("function %d names an unknown type", o.Number)
		}
	}
	CheckGolden(t, "testdata/functions.txt", lines)
}
