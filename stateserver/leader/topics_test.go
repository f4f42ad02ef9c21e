package leader

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/holdfast-io/holdfast/coordinator"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// told is a node that counts the reported deletions of topics and of directories.
type told struct {
	Node
	topics, directories int
}

func (n *told) Do(_ context.Context, c *internalv1.Command) (*internalv1.CommandResult, uint64, *holdfastv1.Error) {
	if c.GetFilesDeleted().GetTopics() {
		n.topics++
	}
	if c.GetFilesDeleted().GetDirectory() {
		n.directories++
	}
	return &internalv1.CommandResult{}, 1, nil
}

// While the brokers are away a topic goes on to be due. One that they never delete is given up.
func TestDeleteTopics(t *testing.T) {
	for name, c := range map[string]struct {
		stays, err error
		done       int
	}{
		"away": {nil, errors.New("no broker answers"), 0}, "refused": {errors.New("not authorized"), nil, 1}, "deleted": {nil, nil, 1},
	} {
		n := &told{}
		x := NewExporter(n, nil, nil, nil, func(context.Context, string, *holdfastv1.SinkSpec, []*holdfastv1.CreatedTopic) (stays, err error) {
			return c.stays, c.err
		}, slog.New(slog.DiscardHandler))
		err := x.deleteTopics(t.Context(), coordinator.TopicDeletion{JobID: "job", Sinks: []*holdfastv1.SinkSpec{{Topics: []string{"between"}}}})
		if n.topics != c.done || !errors.Is(err, c.err) {
			t.Errorf("%s: %v, and the log was told %d times", name, err, n.topics)
		}
	}
}
