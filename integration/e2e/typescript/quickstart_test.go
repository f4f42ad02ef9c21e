//go:build full

package typescript

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
)

var (
	// block is a fenced block with its language and mark, and the text that the page shows right behind it.
	block   = regexp.MustCompile("(?s)```(\\w+) ?([^\n]*)\n(.*?)```\n(?:\n```text\n(.*?)```\n)?")
	created = regexp.MustCompile(`--create --topic (\S+)`)
)

// prelude makes the checkout: a repository with the client's files as they are now, and nothing built. prints runs commands until
// they print a text, whatever the width of its columns.
const prelude = `set -euo pipefail
trap 'jobs -p | xargs -r kill 2>/dev/null || true; holdfast cluster stop >/dev/null 2>&1 || true' EXIT
mkdir holdfast
git -C "$ROOT" -c safe.directory="$ROOT" ls-files -z --cached --others --exclude-standard package.json clients/typescript | tar -C "$ROOT" --null -T - -c | tar -x -C holdfast
git -C holdfast init -q -b main
git -C holdfast add .
git -C holdfast -c user.name=test -c user.email=test@localhost commit -qm client
"$ROOT/integration/kafka/kafka.sh" tools "$HOME/bin"
prints() {
  for _ in $(seq 240); do
    got=$(eval "$1" | tr -s ' ') && [ "$got" = "$(tr -s ' ' <<<"$2")" ] && return
    sleep 0.25
  done
  printf '%s prints\n%s\nand the page has\n%s\n' "$1" "$got" "$2"
  return 1
}
`

func quoted(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// script returns what a reader of the page types, who leaves out the block with a certain text.
func script(page, without string) string {
	text := prelude
	for _, m := range block.FindAllStringSubmatch(page, -1) {
		switch language, mark, content, prints := m[1], m[2], m[3], m[4]; {
		case strings.Contains(content, without):
		case language == "bash" && prints != "":
			text += fmt.Sprintf("prints %s %s\n", quoted(content), quoted(prints))
		case language == "bash":
			text += content
		case mark != "":
			text += fmt.Sprintf("printf %%s %s >%s\n", quoted(content), mark)
		}
	}
	return text
}

func output(t *testing.T, command ...string) string {
	t.Helper()
	out, err := exec.Command(command[0], command[1:]...).Output()
	if err != nil {
		t.Fatalf("%v: %v", command, err)
	}
	return strings.TrimSpace(string(out))
}

// TestTypeScript_QuickStart follows docs/guides/quickstart-typescript.md in an empty project, once for each way to install the package.
func TestTypeScript_QuickStart(t *testing.T) {
	root, env := harness.ModuleRoot(t), harness.RequireEnv(t, harness.EnvBin, harness.EnvKafka)
	content, err := os.ReadFile(filepath.Join(root, "docs", "guides", "quickstart-typescript.md"))
	require.NoError(t, err)
	cache, err := os.UserCacheDir()
	require.NoError(t, err)
	for way, other := range map[string]string{"packed": "git+file:", "git": "npm pack"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()
			page, home := strings.ReplaceAll(string(content), "localhost:9092", env[1]), t.TempDir()
			for _, m := range created.FindAllStringSubmatch(page, -1) {
				own := harness.RandomName(m[1])
				page = strings.NewReplacer("--topic "+m[1], "--topic "+own, `topics: "`+m[1]+`"`, `topics: "`+own+`"`).Replace(page)
			}
			require.NoError(t, os.WriteFile(filepath.Join(home, "reader.sh"), []byte(script(page, other)), 0o644))
			harness.Guard(t, filepath.Join(home, ".local/share/holdfast/local/cluster.json"), home)
			wantExit(t, start(t, harness.Command{Path: "bash", Args: []string{"reader.sh"}, Dir: home, Env: []string{
				"ROOT=" + root, "HOME=" + home, "XDG_CONFIG_HOME=", "XDG_DATA_HOME=", "XDG_CACHE_HOME=" + cache, "HOLDFAST_ADDRESS=",
				"PATH=" + strings.Join([]string{filepath.Join(home, "bin"), env[0], os.Getenv("PATH")}, ":"),
				"npm_config_cache=" + output(t, "npm", "config", "get", "cache"), "npm_config_prefer_offline=true",
				"npm_config_userconfig=" + output(t, "npm", "config", "get", "userconfig"),
			}}), 0)
		})
	}
}
