package api

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/compat/internal/check"
	"github.com/holdfast-io/holdfast/internal/require"
)

// shownIn has the patterns of the files that show names to users. The names of java.txt are those that resemble Flink's.
var shownIn = []string{
	"README.md", "docs/guides/*.md", "docs/reference/*.md", "clients/*/README.md", "examples/*/*.go", "examples/*/*/*.go",
	"clients/go/examples/*/*.go", "integration/e2e/connectors/*ledger/*.go", "compat/api/java.txt",
}

var (
	word = regexp.MustCompile(`\w+`)
	// declaration matches the package and the name of a line, and its field or method if it describes one.
	declaration = regexp.MustCompile(`^(\S+): (?:method \(\*?(\w+)\) (\w+)|\w+ (\w+)(?: (?:struct|interface), (\w+))?)`)
	usedType    = regexp.MustCompile(`[\w/]+\.\w+`)
)

// keepsPromise checks a list of Go names. An update adds only those of today's names that a release promises.
func keepsPromise(t *testing.T, list string, today []string) {
	t.Helper()
	released, promised := check.List(t, list), promisedOf(t, today)
	check.Keeps(t, list, slices.DeleteFunc(today, func(line string) bool { return !promised[line] && !slices.Contains(released, line) }))
}

// promisedOf selects the lines whose names are shown, and the types that those lines need, with their constants.
func promisedOf(t *testing.T, lines []string) map[string]bool {
	t.Helper()
	shown, promised, needed := shownWords(t), map[string]bool{}, map[string]bool{}
	for count := -1; count < len(promised); {
		count = len(promised)
		for _, line := range lines {
			m := declaration.FindStringSubmatch(line)
			name, member, uses := m[2]+m[4], m[3]+m[5], usedType.FindAllString(line, -1)
			isKept := shown[strings.ToLower(name)] || needed[m[1]+"."+name] || strings.Contains(line, ": const ") && len(uses) > 0 && needed[uses[0]]
			if isKept && (member == "" || shown[strings.ToLower(member)] || strings.Contains(line, " interface, ")) {
				promised[line] = true
				for _, used := range uses {
					needed[used] = true
				}
			}
		}
	}
	return promised
}

// shownWords returns the words of those files in lower case, because Java and Go differ in that.
func shownWords(t *testing.T) map[string]bool {
	t.Helper()
	words := map[string]bool{}
	for _, pattern := range shownIn {
		files, err := filepath.Glob(filepath.Join(check.Root(), pattern))
		require.NoError(t, err)
		for _, file := range files {
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, w := range word.FindAllString(strings.ToLower(string(text)), -1) {
				words[w] = true
			}
		}
	}
	return words
}

func TestPromise_HasWhatIsShownAndWhatThatNeeds(t *testing.T) {
	want := []string{
		"p: const Qfast p.Qmode = 1", "p: func GetExecutionEnvironment(p.Qmode) p.Qresult", "p: method (p) KeyBy()",
		"p: type Qmode int", "p: type Qresult interface, Qget()",
	}
	got := promisedOf(t, append([]string{"p: func Qother(p.Qhidden)", "p: type Qhidden int", "p: method (Qmode) Qunshown()"}, want...))
	if !slices.Equal(slices.Sorted(maps.Keys(got)), want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
