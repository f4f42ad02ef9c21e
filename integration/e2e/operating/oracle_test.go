//go:build full

package operating

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/holdfast-io/holdfast/integration/harness"
)

// until polls slowly, because a poll may start a process.
func (h *history) until(what string, check func() error) {
	h.t.Helper()
	for began := time.Now(); ; <-time.After(300 * time.Millisecond) {
		err := check()
		if err == nil {
			return
		}
		if time.Since(began) > harness.Patience() {
			h.t.Fatalf("waited in vain for %s: %v\nthe database says: %s\n%s", what, err, h.complaints(), h.holdfast.ask("describe", "revenue"))
		}
	}
}

func compare(s *session, v view) error {
	const rows = "SELECT (to_jsonb(q) - '_holdfast_key')::text FROM (%s) q ORDER BY 1"
	got, err := s.query(fmt.Sprintf(rows, "TABLE "+v.name))
	want, failure := s.query(fmt.Sprintf(rows, v.query))
	if err == nil && failure == nil && got != want {
		return fmt.Errorf("%s has %.200q, want %.200q", v.name, got, want)
	}
	return cmp.Or(err, failure)
}

// complaints returns what the database says of the script's views, unless they are current.
func (h *history) complaints() string {
	if h.served {
		said, _ := h.admin.query(servedComplaints)
		return said
	}
	said, _ := h.admin.query("SELECT concat_ws(' ', name, state, error) FROM holdfast_status WHERE state <> 'current' AND schema = 'public' AND name IN ('revenue', 'names')")
	return said // release 0.4.0 has no status
}

const upstream = `SELECT concat(count(*), ' slots, ', count(*) FILTER (WHERE active), ' active, ', (SELECT count(*) FROM pg_publication), ' publications')
	FROM pg_replication_slots WHERE database = current_database()`

func (h *history) checkJobs(jobs int) error {
	if got, want := h.must(h.admin, upstream), fmt.Sprintf("%d slots, %[1]d active, %[1]d publications", jobs); got != want {
		return fmt.Errorf("the database has %s, want %s", got, want)
	}
	return nil
}

func (h *history) expectEqual(s *session, views ...view) {
	h.t.Helper()
	for _, v := range views {
		h.until(v.name+" to equal its query", func() error { return compare(s, v) })
	}
}

func (h *history) expectCurrent() {
	h.t.Helper()
	if h.served {
		h.expectServed(h.app)
		return
	}
	h.expectEqual(h.admin, h.views...)
	h.until("the status to be current", func() error {
		if said := h.complaints(); said != "" {
			return fmt.Errorf("the database says %q", said)
		}
		if said := h.holdfast.ask("list"); !strings.Contains(said, "RUNNING") || strings.Contains(said, "not current") {
			return fmt.Errorf("the list says %q", said)
		}
		return h.checkJobs(1)
	})
	if left := h.exec("SELECT count(*) FROM notes"); left != "3" {
		h.t.Fatalf("%s of 3 rows that refer to a view are left", left)
	}
}

// expectCause waits until the database and the list of jobs both give a cause. It returns what the database says.
func (h *history) expectCause(cause string) (said string) {
	h.t.Helper()
	h.until(fmt.Sprintf("the cause %q", cause), func() error {
		said = h.complaints()
		if !strings.Contains(said, cause) {
			return fmt.Errorf("the database says %q", said)
		}
		if listed := h.holdfast.ask("list"); !strings.Contains(listed, cause) {
			return fmt.Errorf("the list says %q", listed)
		}
		return nil
	})
	return said
}

func (h *history) expectStopped(name string) {
	h.t.Helper()
	h.until(name+" to be shown as stopped", func() error {
		if said, err := h.app.query("SELECT state FROM holdfast_status WHERE error <> '' AND name = '" + name + "'"); said != "stopped" {
			return cmp.Or(err, fmt.Errorf("its state is %q", said))
		}
		return nil
	})
}

// follow runs the statement that a message recommends.
func (h *history) follow(message string) {
	h.t.Helper()
	_, advice, found := strings.Cut(message, "run: ")
	if !found {
		h.t.Fatalf("%q recommends no statement", message)
	}
	statement, _, _ := strings.Cut(advice, ";")
	h.must(h.admin, statement)
}

// objects lists what a refused command must leave alone.
const objects = `SELECT concat_ws(' ', c.oid, relname, relreplident, attnum, attname, atttypid) FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
	WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' AND attnum > 0
	UNION ALL SELECT concat(oid, pubname) FROM pg_publication UNION ALL SELECT slot_name FROM pg_replication_slots ORDER BY 1`

// expectRefusal runs a command that must fail with a cause, and change nothing.
func (h *history) expectRefusal(by deployment, cause string, args ...string) {
	h.t.Helper()
	before := h.must(h.admin, objects)
	if said, ok := by.sql(args...); ok || !strings.Contains(said, cause) {
		h.t.Fatalf("%q says %q, want a refusal with %q", args, said, cause)
	}
	if after := h.must(h.admin, objects); after != before {
		h.t.Fatalf("a refused command has changed the database from\n%s\nto\n%s", before, after)
	}
	h.keepRunning()
}
