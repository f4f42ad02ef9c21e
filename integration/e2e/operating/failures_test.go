//go:build full

package operating

import (
	"os/exec"
	"path/filepath"
	"slices"

	"github.com/holdfast-io/holdfast/internal/require"
)

// These may happen at any time.
var outages = []step{
	{"kill a node", func(h *history) {
		h.holdfast.kill(pick(h, 0, 0, 1, 2))
		h.keepRunning()
	}},
	{"kill the database", (*history).killDatabase},
	{"lose the slot", func(h *history) {
		h.until("the slot to be dropped", func() error {
			_, err := h.admin.query(`SELECT pg_terminate_backend(active_pid) FROM pg_replication_slots; SELECT pg_sleep(0.02);
				SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots`)
			return err
		})
	}},
}

var losses = []step{
	{"lose the directory", func(h *history) {
		h.holdfast = h.holdfast.lose()
		h.write()
		h.submit()
	}},
	{"fail over to a standby that lags", (*history).failOver},
	{"restore a dump", func(h *history) {
		dump := h.dump()
		h.write()
		h.expectCurrent()
		h.load("shop", dump, "--clean", "--if-exists")
	}},
}

func (h *history) killDatabase() {
	h.db.Kill()
	h.db.Restart()
}

func (h *history) failOver() {
	standby := h.db.StartReplica()
	standby.Kill()
	views, lost := slices.Clone(h.views), harmless
	if h.served {
		lost = changes
	}
	h.take(pick(h, lost...))
	h.write()
	h.expectCurrent()
	h.db.Kill()
	standby.MoveTo(h.db.Address)
	standby.Promote()
	h.db = standby
	h.views = views
}

func (h *history) dump(flags ...string) (file string) {
	file = filepath.Join(h.t.TempDir(), "dump")
	require.NoError(h.t, exec.Command(h.db.Program("pg_dump"), append(flags, "-Fc", "-f", file, h.urlOf("postgres", "shop"))...).Run())
	return file
}

func (h *history) load(database, file string, flags ...string) {
	h.t.Helper()
	if out, err := exec.Command(h.db.Program("pg_restore"), append(flags, "-d", h.urlOf("postgres", database), file)...).CombinedOutput(); err != nil {
		h.t.Fatalf("pg_restore fails: %s", out)
	}
}
