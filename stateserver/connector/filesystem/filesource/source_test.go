package filesource

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/fileformat"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/storage"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

// rig is an allowed root, and one subtask that reads it in one attempt after the other.
type rig struct {
	t       testing.TB
	dir     string
	env     *connector.Env
	options source.OpenOptions
	notices []string
	now     time.Time
}

func newRig(t testing.TB) *rig {
	r := &rig{t: t, dir: t.TempDir(), env: &connector.Env{}, now: time.Now()}
	var err error
	r.env.Roots, err = storage.ParseRoots([]string{"file://" + r.dir})
	require.NoError(t, err)
	r.env.Storages, err = schemes.New(schemes.Config{})
	require.NoError(t, err)
	r.options = source.OpenOptions{StateBytes: 128 << 10, Logger: slog.New(slog.DiscardHandler), Notice: func(kind, _ string) { r.notices = append(r.notices, kind) }}
	for i := range uint32(16) {
		r.options.Splits = append(r.options.Splits, source.Split{Partition: i})
	}
	return r
}

func (r *rig) write(name, content string) {
	name = filepath.Join(r.dir, name)
	require.NoError(r.t, os.MkdirAll(filepath.Dir(name), 0o700))
	require.NoError(r.t, os.WriteFile(name, []byte(content), 0o600))
}

func (r *rig) remove(name string) { require.NoError(r.t, os.Remove(filepath.Join(r.dir, name))) }

func (r *rig) spec(path string, pairs ...string) connector.Spec {
	spec := connector.Spec{Topics: []string{"file://" + r.dir + path}, Properties: map[string]string{"format": "text", "source.settle-time": "0 s"}}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		spec.Properties[pairs[0]] = pairs[1]
	}
	return spec
}

func (r *rig) source(path string, pairs ...string) *fileSource {
	s, err := newSource(r.spec(path, pairs...), r.env)
	require.NoError(r.t, err)
	s.now = func() time.Time { return r.now }
	return s
}

// attempt reads at most n lines, and takes a checkpoint unless it fails.
func (r *rig) attempt(path string, n int) (string, error) {
	opened, err := r.source(path).Open(r.t.Context(), r.options)
	require.NoError(r.t, err)
	defer opened.Close()
	var lines []string
	for len(lines) < n && err == nil {
		var b source.Batch
		err = opened.Poll(r.t.Context(), &b, 1)
		if b.Len() > 0 {
			lines = append(lines, strings.Trim(string(b.Value(0)), `"`))
		}
	}
	if err == nil || errors.Is(err, io.EOF) {
		r.options.State, err = opened.(*reader).State(), nil
	}
	return strings.Join(lines, " "), err
}

func (r *rig) expect(path, want string) {
	r.t.Helper()
	if got, err := r.attempt(path, 1000); got != want || err != nil {
		r.t.Errorf("rule K15: the path %q gave %q, %v, want %q", path, got, err, want)
	}
}

func TestK15_PassesTheSuite(t *testing.T) {
	for _, kind := range []string{"csv", "json", "parquet", "csv gzip", "json zstd"} {
		t.Run(kind, func(t *testing.T) {
			r := newRig(t)
			name, compression, _ := strings.Cut(kind, " ")
			properties := map[string]string{"format": name, "columns": "id STRING"}
			if compression != "" {
				properties["compression"] = compression
			}
			format, err := fileformat.ForSink(properties)
			require.NoError(t, err)
			var want []string
			for i := range 6 {
				var content bytes.Buffer
				w, err := format.NewWriter(&content)
				require.NoError(t, err)
				for j := range i {
					want = append(want, fmt.Sprintf(`{"id":"%d\n%d"}`, i, j))
					require.NoError(t, w.Write([]byte(want[len(want)-1])))
				}
				require.NoError(t, w.Close())
				r.write(fmt.Sprint(i, format.Extension()), content.String())
			}
			sourcetest.Run(t, r.source("", "format", name), want)
		})
	}
}

func TestPaths_SelectFiles(t *testing.T) {
	r := newRig(t)
	for _, name := range strings.Fields("a.csv ab.csv b.txt [1]#5%.txt .c.csv _d.csv x/e.csv x/y/f.csv _x/g.csv") {
		r.write(name, name)
	}
	for path, want := range map[string]string{
		"":            "[1]#5%.txt a.csv ab.csv b.txt x/e.csv x/y/f.csv",
		"/a.csv":      "a.csv",
		"/[1]#5%.txt": "[1]#5%.txt",
		"/[1]*":       "[1]#5%.txt",
		"/?.csv":      "a.csv",
		"/*.csv":      "a.csv ab.csv",
		"/*/*.csv":    "x/e.csv",
		"/**/?.csv":   "a.csv x/e.csv x/y/f.csv",
		"/x":          "x/e.csv x/y/f.csv",
		"/x/":         "x/e.csv x/y/f.csv",
		"/_x":         "_x/g.csv",
		"/*/../*":     "",
		"/missing":    "",
	} {
		r.options.State = nil
		r.expect(path, want)
		if _, err := r.source(path).DiscoverSplits(t.Context(), source.DiscoverOptions{}); errors.Is(err, source.ErrSourceNotFound) != (want == "") {
			t.Errorf("the splits of %q gave %v", path, err)
		}
	}
	for _, path := range []string{"/..", "/../*", "/x/../../a", "-beside/a.csv", "*", "/.c.csv", "/.x/*"} {
		if places, err := (Connector{}).Check(r.spec(path), r.env); err == nil {
			t.Errorf("the path %q is accepted as %v", path, places)
		}
	}
}

func TestPaths_PartitionsMayBeginWithAnUnderscore(t *testing.T) {
	r := newRig(t)
	for _, name := range strings.Fields("_c=x/a _c=x/_SUCCESS _temporary/_c=x/b .c=x/c") {
		r.write(name, name)
	}
	for _, path := range []string{"", "/_c=*/*"} {
		r.options.State = nil
		r.expect(path, "_c=x/a")
	}
}

func TestK15_FilesAreRememberedByName(t *testing.T) {
	r := newRig(t)
	r.write("m", "first")
	r.write("z", "")
	r.expect("/m", "first")
	r.expect("", "")
	r.write("a", "slow-upload")
	require.NoError(t, os.Chtimes(filepath.Join(r.dir, "a"), time.Time{}, r.now.Add(-time.Hour)))
	r.write("m", "first\nappended")
	r.write("z", "filled")
	r.expect("", "slow-upload appended filled")
	r.expect("/*", "")
}

func TestK15_AFileIsForgottenAWeekAfterItVanished(t *testing.T) {
	r := newRig(t)
	r.write("stays", "old")
	r.write("a", "a")
	r.expect("", "a old")
	for _, days := range []time.Duration{7, 7, 8} {
		r.remove("a")
		r.expect("", "")
		r.now = r.now.Add(days * 24 * time.Hour)
		r.expect("", "")
		r.write("a", "a")
		r.expect("", map[time.Duration]string{8: "a"}[days])
	}
}

func TestK15_AnUnreadableRestIsAGap(t *testing.T) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	fmt.Fprintln(w, "lost")
	require.NoError(t, w.Close())
	for said, c := range map[string]struct {
		harm func(*rig)
		rest string
	}{
		"/a has changed":       {func(r *rig) { r.write("a", "0\n1\n2\n") }, "3"},
		"/a has vanished":      {func(r *rig) { r.remove("a") }, "3"},
		"/b.gz cannot be read": {func(r *rig) { r.write("b.gz", packed.String()[:12]) }, "2 3"},
	} {
		r := newRig(t)
		r.write("a", "1\n2\n")
		r.write("c", "3\n")
		_, err := r.attempt("", 1)
		require.NoError(t, err)
		c.harm(r)
		if _, err := r.attempt("", 10); !errors.As(err, new(*source.OffsetOutOfRangeError)) || !strings.Contains(err.Error(), said) {
			t.Errorf("rule K15: got %v, want a gap with %q", err, said)
		}
		r.options.AcceptGap = true
		r.expect("", c.rest)
		r.options.AcceptGap = false
		r.expect("", "")
	}
}

func TestPoll_AFileThatChangesBeforeItsTurnIsNoGap(t *testing.T) {
	r := newRig(t)
	r.write("a", "old")
	r.write("b", "gone")
	opened, err := r.source("").Open(t.Context(), r.options)
	require.NoError(t, err)
	var b source.Batch
	require.NoError(t, opened.Poll(t.Context(), &b, 10)) // the listing
	r.write("a", "newer")
	r.remove("b")
	for i := 0; i < 100 && err == nil; i++ {
		err = opened.Poll(t.Context(), &b, 10)
	}
	if !errors.Is(err, io.EOF) || b.Len() != 1 || string(b.Value(0)) != `"newer"` {
		t.Errorf("got %d records and %v, want the newer line and the end", b.Len(), err)
	}
}

func TestList_RefusesMoreFilesThanItCanRemember(t *testing.T) {
	r := newRig(t)
	r.options.StateBytes = cursorRoom + 2*entryBytes
	r.write("a", "a")
	r.write("b", "b")
	r.expect("", "a b")
	r.write("c", "c")
	if got, err := r.attempt("", 10); got != "" || !errors.Is(err, source.ErrStateTooLarge) {
		t.Errorf("got %q, %v, want ErrStateTooLarge", got, err)
	}
	r.remove("a")
	r.expect("", "c")
	if n := len(r.options.State[0])/entryBytes - 1; n != 2 { // one entry marks the format
		t.Errorf("%d files are remembered, want 2", n)
	}
}
