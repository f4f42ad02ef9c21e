package setup

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/config"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestMachines_CheckpointDirIsConfiguredAndAllowed(t *testing.T) {
	m := Machines{Hosts: []string{"n1.example.com"}, Port: 7070, PeerPort: 7080, ConfigDir: "/etc/holdfast"}
	for dir, roots := range map[string][]string{"": nil, "file:///mnt/a: b": {"file:///mnt/a: b"}} {
		m.CheckpointDir = dir
		require.NoError(t, m.Check())
		c := config.Load(config.Sources{File: "holdfast.yaml", FileText: []byte(m.configuration(0))}).Config
		if c.Job.Checkpointing.Dir != dir || !slices.Equal(c.AllowedRoots(), roots) {
			t.Errorf("with %q a node has the directory %q and allows %q", dir, c.Job.Checkpointing.Dir, c.AllowedRoots())
		}
	}
	for _, m.CheckpointDir = range []string{"/no/scheme", "file:///a,b"} {
		if m.Check() == nil {
			t.Errorf("%q is accepted", m.CheckpointDir)
		}
	}
}
