package main

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"
)

const modulePrefix = "github.com/holdfast-io/holdfast/"

// imports has, for the directory of each package, the directories of all packages that it or its tests depend on.
type imports map[string][]string

func readImports() (imports, error) {
	out, err := output("go", "list", "-e", "-test", "-f", `{{.ImportPath}};{{join .Deps ";"}}`, "./...")
	if err != nil {
		return nil, err
	}
	graph := imports{}
	for line := range strings.Lines(out) {
		names := strings.Split(strings.TrimSpace(line), ";")
		from := packageDir(names[0])
		for _, name := range names[1:] {
			if strings.HasPrefix(name, modulePrefix) {
				graph[from] = append(graph[from], packageDir(name))
			}
		}
	}
	return graph, nil
}

// packageDir turns "MODULE/a [MODULE/a.test]", "MODULE/a_test" and "MODULE/a.test" into "a".
func packageDir(importPath string) string {
	name, _, _ := strings.Cut(importPath, " ")
	return strings.TrimSuffix(strings.TrimSuffix(strings.TrimPrefix(name, modulePrefix), ".test"), "_test")
}

// closeness says how likely a change is to break an entry.
type closeness int

const (
	unaffected closeness = iota
	// dependent entries run changed code, as far as imports and set-ups show.
	dependent
	// onTopic entries also have the name of a changed package in their own, such as rocksdb, postgres or python.
	onTopic
	// edited entries are in a file that has changed.
	edited
)

func closenessOf(e entry, changed changes, graph imports) closeness {
	if slices.ContainsFunc(e.covers, func(t goTest) bool { return changed[t.file] != nil }) {
		return edited
	}
	packages := append([]string{e.dir}, graph[e.dir]...)
	var trees []string
	for _, name := range e.group.needs {
		for _, source := range setUps[name].sources {
			packages = append(packages, graph[source]...)
			trees = append(trees, source)
		}
	}
	words := wordsOf(e)
	result := unaffected
	for file := range changed {
		dir := path.Dir(file)
		if strings.HasSuffix(file, ".md") || strings.HasSuffix(file, "_test.go") {
			continue
		}
		if !slices.Contains(packages, dir) && !slices.ContainsFunc(trees, func(top string) bool { return isWithin(dir, top) }) {
			continue
		}
		if slices.Contains(words, singular(topicOf(dir))) {
			return onTopic
		}
		result = dependent
	}
	return result
}

// topicOf returns the word by which tests refer to a directory: the language of a client, and otherwise its last element.
func topicOf(dir string) string {
	for _, language := range []string{"python", "java", "typescript"} {
		if isWithin(dir, "clients/"+language) {
			return language
		}
	}
	return path.Base(dir)
}

var word = regexp.MustCompile(`[A-Z]+[a-z0-9]*|[a-z0-9]+`)

// wordsOf returns the words in the names of the entry's directory, file and test. Pairs count too, for names such as TypeScript.
func wordsOf(e entry) []string {
	text := path.Base(e.dir)
	if e.test != "" {
		text += " " + strings.TrimSuffix(path.Base(e.covers[0].file), "_test.go") + " " + e.test + " " + e.subtest
	}
	var words []string
	previous := ""
	for _, w := range word.FindAllString(text, -1) {
		w = strings.ToLower(w)
		words = append(words, singular(w), singular(previous+w))
		previous = w
	}
	return words
}

func singular(word string) string { return strings.TrimSuffix(word, "s") }

// mostAffected returns the candidates that the changes are most likely to break, as many as fit the budget in seconds.
// Among equals it prefers those whose turn in the rotation is farthest away. A group with a costly set-up joins only if it is on topic.
func mostAffected(candidates []entry, changed changes, graph imports, part int, budget float64) []entry {
	rank := map[string]closeness{}
	for _, e := range candidates {
		rank[e.key()] = closenessOf(e, changed, graph)
	}
	ranked := filter(candidates, func(e entry) bool {
		return rank[e.key()] >= onTopic || (rank[e.key()] == dependent && e.group.part == 0)
	})
	commitsUntilTurn := func(e entry) int { return (e.part() - part + parts) % parts }
	slices.SortStableFunc(ranked, func(a, b entry) int {
		return cmp.Or(cmp.Compare(rank[b.key()], rank[a.key()]), cmp.Compare(commitsUntilTurn(b), commitsUntilTurn(a)))
	})
	return within(ranked, budget)
}

// within returns the first entries that fit the budget together.
func within(entries []entry, budget float64) []entry {
	var chosen []entry
	for _, e := range entries {
		if e.seconds <= budget {
			chosen = append(chosen, e)
			budget -= e.seconds
		}
	}
	return chosen
}
