//go:build full

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/postgrestest"
)

const (
	tutorial = "docs/guides/tutorial.md"
	// firstReading is the most words that the README and the tutorial may have together in one language, code included.
	firstReading = 3500
)

var (
	tutorialLanguages = []string{"Java", "Go", "TypeScript", "Python"} // the slowest first
	// tab is the part of a step that is for one language.
	tab = regexp.MustCompile(`(?s)<details(?: open)?><summary>(\w+)</summary>\n(.*?)</details>\n`)
)

// inLanguage returns a page as the reader of one language sees it. The other tabs become empty lines, so that line numbers stay.
func inLanguage(page, language string) string {
	return tab.ReplaceAllStringFunc(page, func(text string) string {
		if m := tab.FindStringSubmatch(text); m[1] == language {
			return "\n" + m[2] + "\n"
		}
		return strings.Repeat("\n", strings.Count(text, "\n"))
	})
}

func TestPages_TutorialIsShort(t *testing.T) {
	root := harness.ModuleRoot(t)
	for _, language := range tutorialLanguages {
		words := len(strings.Fields(readText(t, root, "README.md") + inLanguage(readText(t, root, tutorial), language)))
		t.Logf("%s: %d words", language, words)
		if words > firstReading {
			t.Errorf("the README and the tutorial have %d words in %s, want at most %d", words, language, firstReading)
		}
	}
}

func TestPages_TutorialHasEachStepInEachLanguage(t *testing.T) {
	var got []string
	for _, m := range tab.FindAllStringSubmatch(readText(t, harness.ModuleRoot(t), tutorial), -1) {
		got = append(got, m[1])
	}
	for step := range slices.Chunk(got, len(tutorialLanguages)) {
		if want := []string{"Python", "TypeScript", "Go", "Java"}; !slices.Equal(step, want) {
			t.Fatalf("a step has the tabs %v, want %v", step, want)
		}
	}
}

// TestTutorial_EveryStep follows the tutorial in each language, from the installation to the end.
func TestTutorial_EveryStep(t *testing.T) {
	kafka := harness.RequireEnv(t, harness.EnvBin, harness.EnvKafka)[1]
	for _, language := range tutorialLanguages {
		t.Run(language, func(t *testing.T) {
			t.Parallel()
			database := postgrestest.Start(t)
			r := newcomer(t, kafka)
			require.NoError(t, os.Symlink(database.Program("psql"), filepath.Join(r.top, "bin", "psql")))
			blocks := r.read(tutorial, language)
			own := strings.NewReplacer("localhost:5432", database.Address, "my-password", postgrestest.Password)
			for _, b := range blocks {
				b.text = own.Replace(b.text)
			}
			r.follow(withProseSteps(t, blocks))
		})
	}
}

var (
	localRun = regexp.MustCompile(`holdfast run --local -- .*`)
	// lastCall is the line of a program that runs its job.
	lastCall = regexp.MustCompile(`(?m)^.*(env\.execute|env\.Main|await main)\(.*\n`)
)

// withProseSteps adds the steps that the tutorial gives in words. A text without commands is in the log of the first job, when that job
// runs from scratch. Code without a file goes into the first job, which must then give its first output again.
func withProseSteps(t *testing.T, page []*block) (all []*block) {
	t.Helper()
	i := slices.IndexFunc(page, func(b *block) bool { return localRun.MatchString(b.text) })
	if i < 1 {
		t.Fatal("the tutorial runs no program with --local")
	}
	program, run, output := page[i-1], page[i], page[i+1]
	fresh := func(commands string) string {
		return "rm -rf out\n" + strings.Replace(commands, "--local", "--local --fresh", 1)
	}
	for _, b := range page {
		switch {
		case b.language == "text":
			log := fresh(localRun.FindString(run.text)) + " || true"
			all = append(all, &block{place: b.place, language: "bash", text: log, prints: "...\n..." + strings.TrimSpace(b.text) + "...\n...\n"})
		case !b.commands() && b.mark == "":
			changed := lastCall.ReplaceAllStringFunc(program.text, func(call string) string {
				if lastCall.MatchString(b.text) {
					return b.text
				}
				return b.text + call
			})
			all = append(all,
				&block{place: b.place, language: "bash", text: "rm ../" + program.mark},
				&block{place: b.place, language: program.language, mark: program.mark, text: changed},
				&block{place: b.place, language: "bash", text: fresh(run.text)},
				output)
		default:
			all = append(all, b)
		}
	}
	return all
}

// TestTutorial_Installations runs the tutorial's first job with each client installed from a package, and from a git URL.
func TestTutorial_Installations(t *testing.T) {
	harness.RequireEnv(t, harness.EnvBin)
	for _, language := range tutorialLanguages {
		for _, way := range []string{"package", "git"} {
			t.Run(language+"_"+way, func(t *testing.T) {
				t.Parallel()
				r := newcomer(t, "")
				runTool(t, nil, "bash", "-c", `cd "$0" && git init -q -b main && git add . && git -c user.name=test -c user.email=test@localhost commit -qm all`,
					filepath.Join(r.folder, "holdfast"))
				page := r.read(tutorial, language)
				install := slices.IndexFunc(page, func(b *block) bool { return strings.Contains(b.text, "../holdfast") })
				output := slices.IndexFunc(page, func(b *block) bool { return b.prints != "" })
				other := r.read("integration/e2e/testdata/install-"+way+".md", language)
				r.follow(slices.Concat(page[:install], other, page[install+1:output+1]))
			})
		}
	}
}

// newcomer returns a reader who has no client installed. The reader's clone has the files of the checkout as they are now, and nothing
// built. Package managers keep this user's settings and downloads.
func newcomer(t *testing.T, kafka string) *reader {
	t.Helper()
	r := newReader(t, kafka)
	clone := filepath.Join(r.folder, "holdfast")
	require.NoError(t, os.Remove(clone))
	require.NoError(t, os.Mkdir(clone, 0o755))
	runTool(t, nil, "bash", "-o", "pipefail", "-c",
		`git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -T - -c | tar -x -C "$0"`, clone)
	for _, key := range []string{"cache", "userconfig"} {
		r.env = append(r.env, "npm_config_"+key+"="+strings.TrimSpace(runTool(t, nil, "npm", "config", "get", key)))
	}
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	r.env = append(r.env, "PIP_CACHE_DIR="+filepath.Join(cache, "pip"), "GOENV="+goEnv(t, "GOENV"))
	path := []string{filepath.Join(r.top, "bin"), os.Getenv(harness.EnvBin), os.Getenv("PATH")}
	r.env = append(r.env, "PATH="+strings.Join(path, ":"), "PYTHONPATH=", "npm_config_prefer_offline=true", "npm_config_audit=false", mavenOptions(t))
	return r
}

// read returns the blocks of a page of the repository in one language.
func (r *reader) read(page, language string) []*block {
	r.t.Helper()
	text := inLanguage(readText(r.t, harness.ModuleRoot(r.t), page), language)
	return readPage(r.t, writeText(r.t, filepath.Join(r.top, filepath.Base(page)), text))
}
