package reading

import (
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// OpenSource offers the methods that the processing goroutine may call while another goroutine polls the source. The zero value
// represents a source that is not open yet: its getters return nothing, and its setters do nothing.
type OpenSource struct {
	reader    *Reader
	connector source.Reader
}

// OpenSource returns a handle for the processing goroutine. It may be called once Open has succeeded.
func (r *Reader) OpenSource() OpenSource { return OpenSource{reader: r, connector: r.opened} }

// Connector returns the connector's own reader, or nil if the source is not open.
func (s OpenSource) Connector() source.Reader { return s.connector }

// SetCreatedTopics tells a connector that deletes records which topics the job has created.
func (s OpenSource) SetCreatedTopics(ids [][]byte) {
	if keeper, ok := s.connector.(source.TopicKeeper); ok {
		keeper.SetCreatedTopics(ids)
	}
}

// CommitForDisplay passes the positions of a completed checkpoint to the connector. It omits splits that the connector has not been
// given yet, since no record has been read from those splits.
func (s OpenSource) CommitForDisplay(positions []source.Position) {
	if s.connector == nil {
		return
	}
	known := min(len(positions), int(s.reader.splits.Load()))
	s.connector.CommitForDisplay(slices.Clone(positions[:known]))
}

// Commit passes a stateful source's state in a completed checkpoint to a connector that confirms its input.
func (s OpenSource) Commit(state [][]byte) {
	if committer, ok := s.connector.(source.Committer); ok {
		committer.Commit(state)
	}
}

// HighWatermarks returns where the splits end, as far as the connector knows.
func (s OpenSource) HighWatermarks() []int64 {
	if r, ok := s.connector.(source.HighWatermarker); ok {
		return r.HighWatermarks(nil)
	}
	return nil
}

// RecentEnds is like HighWatermarks, but omits the ends that may be out of date. The result `watched` reports whether the ends may
// change even while nothing is read.
func (s OpenSource) RecentEnds(since time.Time) (ends []int64, watched bool) {
	if r, ok := s.connector.(source.EndWatcher); ok {
		return r.RecentEnds([]int64{}, since), true
	}
	return s.HighWatermarks(), false
}

// SplitsAdded reports whether the connector has noticed new splits since the last call.
func (s OpenSource) SplitsAdded() bool {
	r, ok := s.connector.(source.GrowthWatcher)
	return ok && r.SplitsAdded()
}
