package filesource

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
)

// readAll returns the rows of a bounded source, and the error that ends it early.
func (r *rig) readAll(s *fileSource) (string, error) {
	once := *r
	return once.run(s)
}

// `run` is like readAll, but keeps the state of a source that has ended.
func (r *rig) run(s *fileSource) (string, error) {
	opened, err := s.Open(r.t.Context(), r.options)
	require.NoError(r.t, err)
	defer opened.Close()
	var all []string
	for err == nil {
		var b source.Batch
		err = opened.Poll(r.t.Context(), &b, 100)
		for i := range b.Len() {
			if why := b.Unreadable(i); why != nil {
				all = append(all, why.Error())
			} else {
				all = append(all, string(b.Value(i)))
			}
		}
	}
	if errors.Is(err, io.EOF) {
		r.options.State, err = opened.(*reader).State(), nil
	}
	return strings.Join(all, " "), err
}

func TestPartitions_BecomeColumns(t *testing.T) {
	r := newRig(t)
	r.write("#1/kind=a%2Fb/n=5%/x=y.csv", "id\n1\n")
	for _, c := range [][]string{
		{`{"id":"1","kind":"a/b","n":"5%"}`, "/#1"},
		{`{"id":"1","kind":"a/b","n":"5%"}`, "/#1/*/*/*.csv"},
		{`{"id":"1","n":"5%"}`, "/#1/kind=a%2Fb"},
		{`{"id":1,"Kind":"a/b"}`, "/#1/kind=a%2Fb/n=5%/x=y.csv", "columns", "id INT, Kind STRING"},
		{`{"id":"1"}`, "/#1", "source.partition-columns", "false"},
	} {
		if got, err := r.readAll(r.source(c[1], append(c[2:], "format", "csv")...)); got != c[0] || err != nil {
			t.Errorf("%q gave %s, %v", c, got, err)
		}
	}
}

func TestPoll_LogsEachLayoutOnce(t *testing.T) {
	r := newRig(t)
	var log bytes.Buffer
	r.options.Logger = slog.New(slog.NewTextHandler(&log, nil))
	for name, content := range map[string]string{"a": "x;y\n1;2", "b": "x;y\n3;4", "c": "x|y\n5|6"} {
		r.write(name, content)
	}
	_, err := r.readAll(r.source("", "format", "csv"))
	require.NoError(t, err)
	if got := log.String(); strings.Count(got, "\n") != 2 || !strings.Contains(got, "/a: the delimiter is ';'") {
		t.Errorf("got the log %s", got)
	}
}

func TestPoll_WaitsForAFileThatGrows(t *testing.T) {
	r := newRig(t)
	opened, err := r.source("", "source.settle-time", "1 min").Open(t.Context(), r.options)
	require.NoError(t, err)
	var b source.Batch
	poll := func() { require.NoError(t, opened.Poll(t.Context(), &b, 1)) }
	written := func(text string) {
		r.write("a", text)
		require.NoError(t, os.Chtimes(r.dir+"/a", time.Time{}, r.now))
	}
	text := "1"
	written(text)
	for range patientChanges {
		poll() // lists
		poll() // waits
		r.now, text = r.now.Add(time.Minute), text+"0"
		written(text)
		poll() // finds the file changed
	}
	poll()
	if b.Len() > 0 || fmt.Sprint(r.notices) != "[file-growing]" {
		t.Fatalf("got %d records and the notices %s while the file grows", b.Len(), r.notices)
	}
	r.now = r.now.Add(time.Minute)
	poll()
	if b.Len() != 1 || string(b.Value(0)) != `"`+text+`"` {
		t.Errorf("got %d records, want the whole number", b.Len())
	}
}

func TestLinks_AreFollowedWithinTheRoot(t *testing.T) {
	r := newRig(t)
	outside := t.TempDir() + "/secret"
	require.NoError(t, os.WriteFile(outside, []byte("secret"), 0o600))
	for name, content := range map[string]string{"in/a.txt": "a", "b": "b", ".private/c": "secret", "..data/d": "d"} {
		r.write(name, content)
	}
	for link, target := range map[string]string{
		"in/b.txt": r.dir + "/b", "in/d.txt": "../..data/d", "in/gone.txt": "nothing", "in/out": outside, "in/private": "../.private/c",
		"linked": r.dir + "/in", "hidden": ".private",
	} {
		require.NoError(t, os.Symlink(target, r.dir+"/"+link))
	}
	for _, path := range []string{"/in/*.txt", "/linked/*.txt"} {
		if got, err := r.readAll(r.source(path)); got != `"a" "b" "d"` || err != nil {
			t.Errorf("%s gave %s, %v", path, got, err)
		}
	}
	for _, path := range []string{"/in", "/in/out", "/in/private", "/hidden", "/hidden/c", "/hidden/*"} {
		got, err := r.readAll(r.source(path))
		if got != "" || !errors.As(err, new(*source.UnreadableError)) || !strings.Contains(err.Error(), "a symbolic link leads") {
			t.Errorf("%s gave %s, %v; want a lasting refusal", path, got, err)
		}
	}
}
