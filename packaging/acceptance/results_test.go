package acceptance

import (
	"crypto/sha256"
	"debug/buildinfo"
	"debug/elf"
	"debug/macho"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

var archiveName = regexp.MustCompile(`_([a-z]+)_([a-z0-9]+)\.tar\.gz$`)

// archives are those of all platforms, by OS/ARCH.
func archives(t *testing.T) map[string]string {
	all := map[string]string{}
	paths, _ := filepath.Glob(packages + "/holdfast_*.tar.gz")
	for _, path := range paths {
		m := archiveName.FindStringSubmatch(path)
		all[m[1]+"/"+m[2]] = path
	}
	if len(all) == 0 {
		t.Fatal("there is no archive")
	}
	return all
}

func TestChecksums_CoverEveryFile(t *testing.T) {
	checked := run(t, "env", "-C", packages, "sha256sum", "--check", "--strict", "SHA256SUMS")
	files, err := os.ReadDir(packages)
	check(t, err)
	if n := strings.Count(checked, ": OK\n"); n != len(files)-1 {
		t.Errorf("%d files have a checksum, of %v", n, files)
	}
}

func TestArchives_HaveStaticProgramsAndTheirBill(t *testing.T) {
	for platform, archive := range archives(t) {
		dir := t.TempDir()
		run(t, "tar", "-xf", archive, "-C", dir, "--strip-components=1")
		text, err := os.ReadFile(strings.TrimSuffix(archive, ".tar.gz") + ".cdx.json")
		check(t, err)
		var bill cdx.BOM
		check(t, json.Unmarshal(text, &bill))
		licenses, err := os.ReadFile(dir + "/share/doc/holdfast/THIRD_PARTY_LICENSES")
		check(t, err)
		for _, name := range []string{"holdfast", "holdfastd", "holdfast-example-checkpoint"} {
			path := filepath.Join(dir, "bin", name)
			isStatic(t, path, platform)
			binary, err := os.ReadFile(path)
			check(t, err)
			if sum := fmt.Sprintf("%x", sha256.Sum256(binary)); !strings.Contains(string(text), sum) {
				t.Errorf("%s: the bill does not have the checksum of %s", platform, name)
			}
			info, err := buildinfo.ReadFile(path)
			check(t, err)
			for _, d := range info.Deps {
				if !slices.ContainsFunc(*bill.Components, func(c cdx.Component) bool { return c.Name == d.Path && c.Version == d.Version }) ||
					!strings.Contains(string(licenses), "= "+d.Path+" "+d.Version+":") {
					t.Errorf("%s: %s links %s, which is not in the bill or has no license", platform, name, d.Path)
				}
			}
		}
	}
}

// isStatic: a program is for its platform and needs no library. On macOS every program needs those of the system.
func isStatic(t *testing.T, path, platform string) {
	t.Helper()
	if system, arch, _ := strings.Cut(platform, "/"); system == "darwin" {
		f, err := macho.Open(path)
		check(t, err)
		defer f.Close()
		libraries, _ := f.ImportedLibraries()
		foreign := func(l string) bool { return !strings.HasPrefix(l, "/usr/lib/") && !strings.HasPrefix(l, "/System/") }
		if !strings.EqualFold(f.Cpu.String(), "cpu"+arch) || slices.ContainsFunc(libraries, foreign) {
			t.Errorf("%s of %s is for %s and needs %q", path, platform, f.Cpu, libraries)
		}
		return
	}
	f, err := elf.Open(path)
	check(t, err)
	defer f.Close()
	if f.Machine != map[string]elf.Machine{"linux/amd64": elf.EM_X86_64, "linux/arm64": elf.EM_AARCH64}[platform] || f.Section(".interp") != nil {
		t.Errorf("%s of %s is for %s, or is not static", path, platform, f.Machine)
	}
}

// A second run is in another directory, with other times of the sources, another umask, time zone and host name.
func TestPackages_AreReproducible(t *testing.T) {
	var platforms []string
	for platform := range archives(t) {
		platforms = append(platforms, platform)
	}
	slices.Sort(platforms)
	again := run(t, "unshare", "--uts", "bash", "-ec", `echo elsewhere >/proc/sys/kernel/hostname; umask 077; export TZ=Asia/Tokyo
		git clone --quiet --shared --no-checkout "$0" "$1"; git -C "$1" reset --quiet "$(git -C "$0" rev-parse HEAD)"
		git -C "$0" ls-files -z --cached --others --exclude-standard | tar -C "$0" --null -T - -c | tar -C "$1" -x --touch --no-same-permissions
		make --silent -C "$1" packages PLATFORMS="$2"`, source, t.TempDir()+"/elsewhere", strings.Join(platforms, " "))
	if first := run(t, "cat", packages+"/SHA256SUMS"); first != again {
		t.Errorf("the first run made\n%s\nand the second\n%s", first, again)
	}
}

// Prometheus reads every query of the dashboard.
func TestDashboard_QueriesParse(t *testing.T) {
	var rules []map[string]string
	for _, m := range regexp.MustCompile(`"expr":("(?:[^"\\]|\\.)*")`).FindAllStringSubmatch(run(t, "cat", source+"/docs/dashboard.json"), -1) {
		var query string
		check(t, json.Unmarshal([]byte(m[1]), &query))
		rules = append(rules, map[string]string{"record": fmt.Sprint("panel_", len(rules)), "expr": strings.ReplaceAll(query, "$__rate_interval", "1m")})
	}
	if len(rules) < 100 {
		t.Fatalf("the dashboard has %d queries", len(rules))
	}
	run(t, "promtool", "check", "rules", jsonFile(t, map[string]any{"groups": []any{map[string]any{"name": "dashboard", "rules": rules}}}))
}

// jsonFile is also one of YAML.
func jsonFile(t *testing.T, content any) string {
	t.Helper()
	text, err := json.Marshal(content)
	check(t, err)
	path := filepath.Join(t.TempDir(), "content.yaml")
	check(t, os.WriteFile(path, text, 0o644))
	return path
}
