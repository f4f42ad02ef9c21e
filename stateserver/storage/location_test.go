package storage_test

import (
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

func TestLocation_NeverShowsASecret(t *testing.T) {
	for _, url := range []string{"s3://KEY:hunter2@lake/in", "s3a://KEY:a/hunter2/b@lake/*.csv", "S3://KEY:1/hunter2?@lake", "hdfs://me:hunter2@nn:8020/"} {
		if _, err := storage.ParseDataLocation(url); err == nil || strings.Contains(err.Error(), "hunter2") || strings.Contains(err.Error(), "KEY") {
			t.Errorf("%s: got %v, want a refusal without the credentials", url, err)
		}
	}
	for _, url := range []string{"s3://lake/at=10:30/a@b", "hdfs://nn:8020/a@b", "file:///a:b@c/#1/100%"} {
		if l, err := storage.ParseDataLocation(url); err != nil || l.String() != url {
			t.Errorf("%s: got %v, %v", url, l, err)
		}
	}
}

func FuzzLocation_Parse(f *testing.F) {
	for _, s := range []string{"file:///mnt/ckpt", "s3://bucket/a/b/", "hdfs://nn:8020", "file:/x", "file:///a/../b", "s3://u:p@b/x", "x", "://", "a:"} {
		f.Add(s)
	}
	roots, err := storage.ParseRoots([]string{"file:///mnt/ckpt", "s3://bucket/a"})
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		l, err := storage.ParseLocation(raw)
		if err != nil {
			if !storage.Permanent(err) {
				t.Fatalf("%q: error of another kind: %v", raw, err)
			}
			return
		}
		again, err := storage.ParseLocation(l.String())
		if err != nil || again != l {
			t.Fatalf("%q is %+v, and %q is %+v (%v)", raw, l, l.String(), again, err)
		}
		for _, e := range strings.Split(l.Path, "/") {
			if e == ".." || e == "." {
				t.Fatalf("%q has %q", raw, e)
			}
		}
		// What is allowed has the elements of its root.
		root, err := roots.Find(l)
		if err != nil {
			return
		}
		want, got := strings.Split(root.Path, "/"), strings.Split(l.Path, "/")
		if l.Scheme != root.Scheme || len(got) < len(want) || !slices.Equal(got[:len(want)], want) {
			t.Fatalf("%q is allowed below %s", raw, root)
		}
	})
}

func TestDistinct_SeesThroughOtherNames(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, errors.Join(os.Mkdir(dir+"/job", 0o700), os.Mkdir(dir+"/copy", 0o700), os.Symlink("job", dir+"/link")))
	for urls, want := range map[[2]string]bool{
		{"file://" + dir + "/copy", "file://" + dir + "/job"}:  true,
		{"file://" + dir + "/copy", "file://" + dir + "/gone"}: true,
		{"file://" + dir + "/link", "file://" + dir + "/job"}:  false,
		{"file:" + dir + "/job/", "file://" + dir + "/job"}:    false,
		{"s3a://one/job", "s3://one/job"}:                      false,
		{"s3://two/job", "s3://one/job"}:                       true,
		{"hdfs://name/job", "hdfs://host:8020/job"}:            false,
		{"hdfs://name/copy", "hdfs://name/job"}:                true,
	} {
		if got := storage.Distinct(urls[0], urls[1]); got != want {
			t.Errorf("%s and %s are distinct: %t, want %t", urls[0], urls[1], got, want)
		}
	}
}
