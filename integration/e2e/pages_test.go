//go:build full

package e2e

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

// The commands of the manual (README.md, docs/ and the README of the Python package) are run as a
// reader would type them. The words after an opening fence say what the block is:
//
//	bash           runs, in the order of the page, in one shell, with an empty home directory
//	bash reader    is for the reader's own machines: it must parse, and holdfast must know its commands and flags
//	text           right after bash: what that prints. The block is run again until it does; ... is anything
//	sql            runs in a database, as sqlpages_test.go explains
//	LANGUAGE FILE  goes to the end of FILE, for the commands after it
//	LANGUAGE       is for reading
//
// Kafka is at localhost:9092. A block in an HTML comment is for the test alone. Longer scripts are in the
// file of the page's name in testdata/pages, where the empty block "page" stands for the page's own blocks.
// The tutorial has <details> for each language, and tutorial_test.go follows it.
type block struct {
	place          string // the file and line of the opening fence
	language, mark string
	text           string
	prints         string // of commands: the block text after them
}

func (b *block) commands() bool { return b.language == "bash" }

// runs reports whether the block does something on this machine.
func (b *block) runs() bool { return b.commands() && b.mark != "reader" }

// compare returns an error if the page shows another output for the block.
func (b *block) compare(out string) error {
	if b.prints != "" && !matches(b.prints, out) {
		return fmt.Errorf("it prints\n%s\nand the page has\n%s", out, b.prints)
	}
	return nil
}

var (
	fence = regexp.MustCompile("^ *(```+)(.*)$")
	// sqlLanguage matches the names under which SQL is highlighted.
	sqlLanguage = regexp.MustCompile(`(?i)sql|^postgres`)
	// indented is a command in a block that no fence says anything of.
	indented = regexp.MustCompile(`^(?: {4,}|\t)(?:holdfastd?|make|go|python3?|pip|curl|kubectl) `)
)

// readPage finds the blocks of a page. What is wrong with them fails the test.
func readPage(t *testing.T, path string) []*block {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	var blocks []*block
	var open *block
	end, prose := "", false
	for i, line := range strings.Split(string(content), "\n") {
		m := fence.FindStringSubmatch(line)
		switch {
		case open != nil && strings.TrimSpace(line) == end:
			blocks = appendBlock(blocks, open, !prose)
			open, prose = nil, false
		case open != nil:
			open.text += line + "\n"
		case m != nil:
			end = m[1]
			open = &block{place: fmt.Sprintf("%s:%d", path, i+1)}
			open.language, open.mark, _ = strings.Cut(strings.TrimSpace(m[2]), " ")
			if wrong := open.wrong(); wrong != "" {
				t.Errorf("%s:%d: %s", path, i+1, wrong)
			}
		case indented.MatchString(line):
			t.Errorf("%s:%d: a command without a fence; write ```bash", path, i+1)
		case strings.TrimSpace(line) != "":
			prose = true
		}
	}
	if open != nil {
		t.Errorf("%s: the block does not end", open.place)
	}
	return blocks
}

// appendBlock adds a block; what the commands right before it print goes to them.
func appendBlock(blocks []*block, b *block, right bool) []*block {
	if last := len(blocks) - 1; right && b.language == "text" && last >= 0 && (blocks[last].runs() || blocks[last].language == "sql") && blocks[last].prints == "" {
		blocks[last].prints = b.text
		return blocks
	}
	return append(blocks, b)
}

func (b *block) wrong() string {
	switch {
	case b.language == "":
		return "the block says nothing of itself; write ```bash, ```bash reader, ```text or another language"
	case slices.Contains([]string{"sh", "shell", "console", "shell-session", "zsh"}, b.language):
		return "commands are ```bash"
	case b.language != "sql" && sqlLanguage.MatchString(b.language):
		return "SQL is ```sql, so that a test runs it"
	case b.language == "sql" && b.mark != "" && b.mark != "superuser" && !b.isScript():
		return fmt.Sprintf("sql is unmarked, or marked as superuser, script or FILE.sql, but not as %q", b.mark)
	case b.commands() && b.mark != "" && b.mark != "reader":
		return fmt.Sprintf("bash is run, or for the reader, not for %q", b.mark)
	}
	return ""
}

// pages returns the manual, by their paths in the repository.
func pages(t *testing.T) []string {
	t.Helper()
	root := harness.ModuleRoot(t)
	found := []string{"README.md", "clients/python/README.md"}
	err := filepath.WalkDir(filepath.Join(root, "docs"), func(path string, _ fs.DirEntry, err error) error {
		if err == nil && filepath.Ext(path) == ".md" {
			path, err = filepath.Rel(root, path)
			found = append(found, path)
		}
		return err
	})
	require.NoError(t, err)
	return found
}

// withScripts returns the blocks of a page together with those that testdata/pages has for it.
func withScripts(t *testing.T, page string, blocks []*block) []*block {
	t.Helper()
	path := filepath.Join("testdata", "pages", strings.TrimPrefix(page, "docs/"))
	if _, err := os.Stat(path); err != nil {
		return blocks
	}
	scripts := readPage(t, path)
	i := slices.IndexFunc(scripts, func(b *block) bool { return b.language == "page" })
	if i < 0 {
		t.Fatalf("%s has no block ```page", path)
	}
	return slices.Replace(scripts, i, i+1, blocks...)
}

// TestPages_CommandsWork runs what the manual tells a reader to run.
func TestPages_CommandsWork(t *testing.T) {
	env := harness.RequireEnv(t, harness.EnvBin, harness.EnvKafka)
	for _, page := range pages(t) {
		t.Run(strings.ReplaceAll(strings.TrimPrefix(page, "docs/"), "/", "_"), func(t *testing.T) {
			t.Parallel()
			blocks := readPage(t, filepath.Join(harness.ModuleRoot(t), page))
			blocks = withScripts(t, page, blocks)
			for _, b := range blocks {
				if b.commands() {
					b.check(t)
				}
			}
			// TestTutorial_EveryStep follows the tutorial, once for each language.
			if page != tutorial && slices.ContainsFunc(blocks, (*block).runs) && !t.Failed() {
				newReader(t, env[1]).follow(blocks)
			}
		})
	}
}

var (
	code    = regexp.MustCompile("`[^`\n]*`")
	link    = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading = regexp.MustCompile(`(?m)^#+ +(.*)$`)
	fenced  = regexp.MustCompile("(?ms)^ *```.*?^ *```$")
	// notInAnchor is what GitHub leaves out of the anchor of a heading.
	notInAnchor = regexp.MustCompile(`[^\p{L}\p{N} _-]`)
)

// TestPages_LinksHold looks for the files and headings that pages link to.
func TestPages_LinksHold(t *testing.T) {
	root := harness.ModuleRoot(t)
	prose := func(path string) string {
		content, err := os.ReadFile(path)
		if err != nil {
			t.Error(err)
		}
		return fenced.ReplaceAllString(string(content), "")
	}
	anchors := func(path string) (all []string) {
		for _, m := range heading.FindAllStringSubmatch(prose(path), -1) {
			all = append(all, strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-"))
		}
		return all
	}
	for _, page := range pages(t) {
		path := filepath.Join(root, page)
		for _, m := range link.FindAllStringSubmatch(code.ReplaceAllString(prose(path), ""), -1) {
			if strings.Contains(m[1], "://") {
				continue
			}
			file, anchor, _ := strings.Cut(m[1], "#")
			target := path
			if file != "" {
				target = filepath.Join(filepath.Dir(path), file)
			}
			if _, err := os.Stat(target); err != nil {
				t.Errorf("%s: %s: there is no such file", page, m[1])
			} else if anchor != "" && !slices.Contains(anchors(target), anchor) {
				t.Errorf("%s: %s: there is no such heading", page, m[1])
			}
		}
	}
}

// check looks at commands without running them.
func (b *block) check(t *testing.T) {
	t.Helper()
	parse := exec.Command("bash", "-n")
	parse.Stdin = strings.NewReader(b.text)
	if out, err := parse.CombinedOutput(); err != nil {
		t.Errorf("%s: %v: %s", b.place, err, out)
	}
	for _, args := range ourCommands(b.text) {
		// With --help in front flags are read, and nothing is done.
		cmd := exec.Command(harness.Binary(t, args[0]), append([]string{"--help=true"}, args[1:]...)...)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Errorf("%s: %s: %s", b.place, strings.Join(args, " "), out)
		}
	}
}

var (
	ourCommand = regexp.MustCompile(`(?:^|[\s(;&|])(?:bin/)?(holdfastd? [^;&|)\n]*)`)
	comment    = regexp.MustCompile(`(?m)(^|\s)#.*$`)
	// helmRelease is a name, not a command.
	helmRelease = regexp.MustCompile(`\bhelm \w+ holdfast `)
)

// ourCommands returns the command lines of holdfast and holdfastd in a text, up to the program that
// they run.
func ourCommands(text string) [][]string {
	text = strings.ReplaceAll(comment.ReplaceAllString(text, ""), "\\\n", " ")
	text = helmRelease.ReplaceAllString(text, "helm ")
	var found [][]string
	for _, m := range ourCommand.FindAllStringSubmatch(text, -1) {
		args := strings.Fields(m[1])
		if i := slices.Index(args, "--"); i >= 0 {
			args = args[:i]
		}
		found = append(found, slices.DeleteFunc(args, func(a string) bool { return a == "..." }))
	}
	return found
}

func TestOurCommands(t *testing.T) {
	got := ourCommands("# holdfast no\nholdfast run -p 2 -- ./x --help   # holdfast neither\nA=b holdfastd --join \\\n  --name n4 &\nx=$(holdfast list)\nhelm install holdfast chart\n")
	if want := "[[holdfast run -p 2] [holdfastd --join --name n4] [holdfast list]]"; fmt.Sprint(got) != want {
		t.Errorf("%v, want %s", got, want)
	}
}
