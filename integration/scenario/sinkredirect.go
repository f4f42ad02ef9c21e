package scenario

import (
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// SinkRedirect ends a job whose output waits for a topic that does not come, restores it, and sends what waits to another
// topic (rule E16 of docs/internals/exactly-once.md): it is there between what the first topic had and what the restored job puts
// into that. away takes the topics away, or brings them back.
func SinkRedirect(t *testing.T, c *harness.Cluster, cfg harness.FlusherConfig, target, second SinkTarget, away func(bool)) {
	const slots = 2
	old := startLeft(t, c, cfg, target, away, slots)
	path := left(t, c, old, MovedSavepoint)
	before, err := target.Read()
	require.NoError(t, err)
	f := restoreSinks(c, old.Config, slots, &holdfastv1.RestoreFrom{Path: path})
	waiting := 0
	for _, s := range c.MustDescribe(f.JobID).Sinks {
		if s.Border == 0 {
			continue
		}
		require.NoError(t, c.RedirectSink(f.JobID, s.Id, map[string]string{target.Topic: second.Topic}))
		waiting += int(s.Records)
	}
	away(false)
	waitOwnSinks(c, f)
	moved, err := second.Read()
	if len(moved) != waiting || waiting == 0 || err != nil {
		t.Errorf("the topic %s has %d records (%v), and %d waited", second.Topic, len(moved), err, waiting)
	}
	both := target
	both.Read = func() ([]harness.Output, error) {
		all, err := target.Read()
		return slices.Insert(all, len(before), moved...), err
	}
	checkOutput(t, c, f, both)
	c.VerifyReplicas()
}
