package readiness_test

import (
	"errors"
	"io/fs"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/readiness"
	"github.com/holdfast-io/holdfast/internal/require"
)

func exists(file string) bool {
	_, err := os.Stat(file)
	return err == nil
}

func TestProbe_FileIsThereWhileReady(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ready")
	require.NoError(t, os.WriteFile(file, nil, 0o644))
	var ready atomic.Bool
	p, err := readiness.Open(file, "", ready.Load)
	require.NoError(t, err)
	if exists(file) {
		t.Error("the file of an earlier process is still there")
	}
	ready.Store(true)
	await.Until(t, await.Patience(), "a file", func() bool { return exists(file) })
	ready.Store(false)
	await.Until(t, await.Patience(), "no file", func() bool { return !exists(file) })
	ready.Store(true)
	await.Until(t, await.Patience(), "a file again", func() bool { return exists(file) })
	p.Close()
	if exists(file) {
		t.Error("the file has outlived the probe")
	}
}

func TestProbe_AnswersOverHTTP(t *testing.T) {
	free, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	address := free.Addr().String()
	if _, err := readiness.Open("", address, func() bool { return true }); err == nil {
		t.Error("an address that is in use was accepted")
	}
	_ = free.Close()
	var ready atomic.Bool
	p, err := readiness.Open("", address, ready.Load)
	require.NoError(t, err)
	defer p.Close()
	for _, want := range []int{http.StatusServiceUnavailable, http.StatusOK} {
		answer, err := http.Get("http://" + address + "/ready")
		require.NoError(t, err)
		_ = answer.Body.Close()
		if answer.StatusCode != want {
			t.Errorf("it answers %d, want %d", answer.StatusCode, want)
		}
		ready.Store(true)
	}
}

func TestProbe_DirectoryMustExist(t *testing.T) {
	if _, err := readiness.Open(filepath.Join(t.TempDir(), "no", "ready"), "", nil); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}

func TestProbe_LeavesFilesOfOthers(t *testing.T) {
	dir := t.TempDir()
	notes, link, empty := filepath.Join(dir, "notes"), filepath.Join(dir, "link"), filepath.Join(dir, "directory")
	require.NoError(t, errors.Join(os.WriteFile(notes, []byte("mine"), 0o600), os.Symlink(notes, link), os.Mkdir(empty, 0o700)))
	for _, path := range []string{notes, link, empty} {
		p, err := readiness.Open(path, "", func() bool { return true })
		p.Close()
		if err == nil || !strings.Contains(err.Error(), "name another path") || !exists(path) {
			t.Errorf("%s: the error is %v, and it exists: %t", path, err, exists(path))
		}
	}
	if left, _ := os.ReadFile(notes); string(left) != "mine" {
		t.Errorf("the file has %q", left)
	}
}
