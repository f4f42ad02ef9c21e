package job

import (
	"runtime/debug"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestHealth_WhenAProgramIsReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := &health{}
		for _, step := range []struct {
			what  string
			do    func()
			after time.Duration
			want  bool
		}{
			{"nobody has answered", func() {}, time.Hour, false},
			{"just admitted", h.admitted, 5 * time.Second, false},
			{"waits for its turn", func() {}, 5 * time.Second, true},
			{"got work", h.began, 0, true},
			{"failed", h.failed, time.Minute, false},
			{"works again", h.began, 5 * time.Second, false},
			{"holds", func() {}, 5 * time.Second, true},
			{"stands by", func() { h.standsBy(false) }, 0, true},
			{"takes over", h.admitted, 0, true},
			{"stands by after a failed trial", func() { h.standsBy(true) }, time.Hour, false},
		} {
			step.do()
			time.Sleep(step.after) // the clock of synctest: it takes no real time
			if got := h.ready(); got != step.want {
				t.Errorf("%s: ready is %v", step.what, got)
			}
		}
	})
}

func TestProgramRelease_CommitOnlyWhereItSaysEverything(t *testing.T) {
	settings := func(modified string) []debug.BuildSetting {
		return []debug.BuildSetting{{Key: "vcs.revision", Value: "0123456789abcdef"}, {Key: "vcs.modified", Value: modified}}
	}
	local := &debug.Module{Path: "example.com/lib", Replace: &debug.Module{Path: "../lib"}}
	for _, c := range []struct {
		info *debug.BuildInfo
		want string
	}{
		{&debug.BuildInfo{Settings: settings("false")}, "0123456789ab"},
		{&debug.BuildInfo{Settings: settings("true")}, ""},
		{&debug.BuildInfo{Settings: settings("false"), Deps: []*debug.Module{local}}, ""},
		{&debug.BuildInfo{}, ""},
	} {
		if got := cleanRevision(c.info); got != c.want {
			t.Errorf("%v: %q, want %q", c.info, got, c.want)
		}
	}
	hash, err := executableHash()
	if again, _ := executableHash(); err != nil || !strings.HasPrefix(hash, "sha256:") || len(hash) != 19 || hash != again {
		t.Errorf("the hash is %q, and %q: %v", hash, again, err)
	}
}
