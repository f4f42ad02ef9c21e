package postgrestest

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/testport"
)

// StartReplica starts a standby that streams from the server, asynchronously. StartReplica restarts the server in order to copy the
// server's files.
func (s *Server) StartReplica() *Server {
	s.t.Helper()
	dir, err := os.MkdirTemp("", "holdfast-postgres-")
	require.NoError(s.t, err)
	s.t.Cleanup(func() { _ = os.RemoveAll(dir) })
	replica := &Server{Address: testport.Free(s.t, 1)[0], t: s.t, dir: dir, settings: slices.Clone(s.settings)}
	replica.own(dir)
	s.stop()
	require.NoError(s.t, exec.Command("cp", "-a", filepath.Join(s.dir, "data"), dir).Run())
	s.Restart()
	replica.WriteFile("data/standby.signal", "")
	s.t.Cleanup(replica.stop)
	replica.Restart("primary_conninfo=host=127.0.0.1 user=postgres port=" + portOf(s.Address))
	return replica
}

// AwaitReplayed waits until a standby has replayed everything that the primary has written so far.
func (s *Server) AwaitReplayed(primary *Server) {
	s.t.Helper()
	position := primary.Query(s.t, "SELECT pg_current_wal_lsn()")[0]
	await.Until(s.t, patience, "the replica to catch up", func() bool {
		return s.Query(s.t, "SELECT pg_last_wal_replay_lsn() >= '"+position+"'")[0] == "t"
	}, s.Log)
}

// MoveTo restarts a killed standby on the address of a primary that is gone, as if the primary's host name now pointed to the
// standby.
func (s *Server) MoveTo(address string) {
	s.t.Helper()
	s.Address = address
	s.Restart("primary_conninfo=")
}

// Promote makes a standby a primary.
func (s *Server) Promote() {
	s.t.Helper()
	s.Query(s.t, "RESET ROLE; SELECT pg_promote()")
}
