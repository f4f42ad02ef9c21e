package postgrestest

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// StopAndCopy stops the server, and copies its data directory to a new directory. Unlike a dump, the copy has the server's identity, its
// log and its replication slots.
func (s *Server) StopAndCopy(to string) {
	s.t.Helper()
	s.Query(s.t, "RESET ROLE; CHECKPOINT")
	s.stop()
	require.NoError(s.t, exec.Command("cp", "-a", s.DataDir(), to).Run())
}

// StartCopy starts a server on a copy of a data directory that [Server.StopAndCopy] has written. Only the same major version of PostgreSQL
// can open such a directory, so StartCopy fails the test with any other.
func StartCopy(t testing.TB, from string, settings ...string) *Server {
	t.Helper()
	dir, err := os.MkdirTemp("", "holdfast-postgres-")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	s := &Server{Address: testport.Free(t, 1)[0], t: t, dir: dir, settings: append([]string{"fsync=off"}, settings...)}
	written, err := os.ReadFile(filepath.Join(from, "PG_VERSION"))
	require.NoError(t, err)
	installed, err := exec.Command(s.Program("postgres"), "--version").Output()
	require.NoError(t, err)
	if major := strings.TrimSpace(string(written)); !strings.Contains(string(installed), "(PostgreSQL) "+major+".") {
		t.Fatalf("the data directory needs PostgreSQL %s, but this is %s; set HOLDFAST_TEST_POSTGRES", major, strings.TrimSpace(string(installed)))
	}
	require.NoError(t, exec.Command("cp", "-a", from, s.DataDir()).Run())
	require.NoError(t, filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		s.own(path)
		return err
	}))
	t.Cleanup(s.stop)
	s.Restart()
	return s
}
