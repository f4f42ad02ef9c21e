package filesink_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/crashpoint"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/filesystem/filesink"
	"github.com/holdfast-io/holdfast/stateserver/publish/publishtest"
	"github.com/holdfast-io/holdfast/stateserver/storage/s3/s3test"
	"github.com/holdfast-io/holdfast/stateserver/storage/schemes"
)

const rollover = "sink.rolling-policy.rollover-interval"

// root is a directory of a store, whose files the tests read from the local disk.
type root struct {
	url, path string
	env       *connector.Env
}

func newRoot(t *testing.T, url, path string, s3 config.S3) root {
	storages, err := schemes.New(schemes.Config{S3: s3, NoFsync: true})
	require.NoError(t, err)
	roots, err := connector.ParseRoots([]string{url}, nil)
	require.NoError(t, err)
	return root{url, path, &connector.Env{Roots: roots, Storages: storages, TempDir: t.TempDir()}}
}

func local(t *testing.T) root {
	dir := t.TempDir()
	return newRoot(t, "file://"+dir, dir, config.S3{})
}

func bucket(t *testing.T, endpoint, path string) root {
	return newRoot(t, "s3://lake", path, config.S3{Endpoint: endpoint, PathStyle: true, Region: "us-east-1", AccessKey: "test", SecretKey: "secretsecret"})
}

var dirs atomic.Int64

// sink returns a sink that writes JSON Lines at once, unless properties say otherwise, and the path of its new directory.
func (r root) sink(properties ...string) (publishtest.Connected, string) {
	name := fmt.Sprint("/out ", dirs.Add(1))
	return publishtest.Connect(filesink.Sink{}, r.env, r.url+name, append([]string{"format", "json", rollover, "0 s"}, properties...)...), r.path + name
}

// remove deletes a file through the store, because the S3 server keeps metadata beside it.
func (r root) remove(t *testing.T, path string) {
	store, err := r.env.OpenDirectory(r.url)
	require.NoError(t, err)
	defer store.Close()
	require.NoError(t, store.Delete(t.Context(), strings.TrimPrefix(path, r.path+"/")))
}

func glob(t *testing.T, pattern string) []string {
	names, err := filepath.Glob(pattern)
	require.NoError(t, err)
	return names
}

func lines(t *testing.T, pattern string) (all []string) {
	for _, name := range glob(t, pattern) {
		content, err := os.ReadFile(name)
		require.NoError(t, err)
		all = append(all, strings.Split(strings.TrimSpace(string(content)), "\n")...)
	}
	return all
}

func (r root) place(t *testing.T) publishtest.Place {
	sink, dir := r.sink("columns", "id INT")
	files := func() []string { return append(glob(t, dir+"/part-*"), glob(t, dir+"/_holdfast/*/0*")...) }
	return publishtest.Place{
		Connected: sink,
		IDs: func() (ids []string) {
			for _, line := range lines(t, dir+"/part-*") {
				ids = append(ids, strings.Trim(line, `{"id:}`))
			}
			return ids
		},
		DeadLetters: func() int { return len(lines(t, dir+"/_rejected/*")) },
		Backup: func() func() {
			saved := files()
			return func() {
				for _, name := range slices.Backward(files()) {
					if !slices.Contains(saved, name) {
						r.remove(t, name)
					}
				}
			}
		},
	}
}

func (r root) suite(t *testing.T) {
	publishtest.RunTarget(t, r.place, crashpoint.Producing, crashpoint.OffsetsSent, crashpoint.CommitSent)
	t.Run("ReaderMovesFiles", r.readerMovesFiles)
	t.Run("Sweep", r.sweep)
	t.Run("Success", r.success)
	t.Run("LargeFile", r.largeFile)
}

func TestTarget_Local(t *testing.T) { local(t).suite(t) }

func TestProbe_StoreIgnoresConditions(t *testing.T) {
	sink, _ := bucket(t, s3test.New(t).URL, "").sink()
	if err := (filesink.Sink{}).Probe(t.Context(), sink.Spec, sink.Env); !strings.Contains(fmt.Sprint(err), "If-None-Match") {
		t.Errorf("got %v, want a refusal", err)
	}
}

// K12: a zombie does not bring back a file that a reader has taken away. Before PUBLISHED, a missing file needs a person.
func (r root) readerMovesFiles(t *testing.T) {
	sink, dir := r.sink()
	sink.Complete(t, publishtest.Rows(`{"id":1}`))
	zombie := sink.Start(t, sink.Assign(), publishtest.Order{Point: crashpoint.CommitSent, Nth: 2, Pauses: true})
	zombie.Reached()
	sink.Publish(t)
	sink.AwaitPublished(t, 1)
	r.remove(t, glob(t, dir+"/part-*")[0])
	zombie.Release()
	require.NoError(t, zombie.Wait())
	next := sink.Start(t, sink.Assign(), publishtest.Order{Point: crashpoint.CommitAnswered})
	sink.Complete(t, publishtest.Rows(`{"id":2}`))
	next.Reached()
	rowstest.Equal(t, "the files", lines(t, dir+"/part-*"), []string{`{"id":2}`})
	r.remove(t, glob(t, dir+"/part-*")[0])
	sink.Publish(t)
	sink.AwaitProblem(t, "up to checkpoint 2, is missing")
	sink.Resolve(false)
	sink.Publish(t)
	sink.AwaitPublished(t, 2)
	rowstest.Equal(t, "the files", lines(t, dir+"/part-*"), []string{`{"id":2}`})
}

func (r root) sweep(t *testing.T) {
	sink, _ := r.sink()
	store, err := r.env.OpenDirectory(sink.Topics[0])
	require.NoError(t, err)
	defer store.Close()
	staged := func() (n int) {
		require.NoError(t, store.Sweep(t.Context(), func(string) bool { n++; return false }))
		return n
	}
	sink.Complete(t, publishtest.Rows(`{"id":1}`))
	sink.Start(t, sink.Assign(), publishtest.Order{Point: crashpoint.OffsetsSent}).Reached()
	before := staged()
	sink.Publish(t)
	sink.AwaitPublished(t, 1)
	if after := staged(); before != 1 || after != 0 {
		t.Errorf("%d files were staged after the crash and %d after the next commit, want 1 and 0", before, after)
	}
}

func (r root) largeFile(t *testing.T) {
	sink, dir := r.sink()
	var want []string
	for i := range 20 {
		want = append(want, fmt.Sprintf(`{"id":%d,"text":"%s"}`, i, strings.Repeat("x", 1<<20)))
		sink.Complete(t, publishtest.Rows(want[i]))
	}
	sink.Publish(t)
	sink.AwaitPublished(t, 20)
	if got, files := lines(t, dir+"/part-*"), glob(t, dir+"/part-*"); !slices.Equal(got, want) || len(files) != 1 {
		t.Errorf("got %d rows in %q, want the 20 that were written, in one file", len(got), files)
	}
}
