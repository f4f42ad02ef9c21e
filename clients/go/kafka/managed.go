package kafka

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// prepare creates the topic if the job manages it, and checks that the topic is suitable for connecting two parts of a job.
func (s *topicSource) prepare(ctx context.Context, options source.DiscoverOptions) error {
	log := cmp.Or(options.Logger, slog.Default())
	c, err := s.newClient(log)
	if err != nil {
		return err
	}
	defer c.close()
	admin, err := s.admin(log)
	if err != nil {
		return err
	}
	defer admin.Close()
	if s.topic.managed {
		if err := s.create(ctx, c, admin); err != nil {
			return err
		}
		// Also report a topic that an earlier call created, because that call's answer may have been lost when a stream broke.
		if id := s.created.Load(); id != nil && options.Created != nil {
			options.Created(s.topic.name, *id)
		}
	}
	found, err := c.topics(ctx, s.topic.name)
	if err != nil {
		return err
	}
	if n := s.parallelism(); found[s.topic.name].partitions < n {
		log.Warn("the topic between two parts of the job has fewer partitions than reading subtasks, so some subtasks are idle",
			"topic", s.topic.name, "partitions", found[s.topic.name].partitions, "subtasks", n)
	}
	return s.checkConfig(ctx, admin, log)
}

// admin returns a client for administrative requests.
func (s *topicSource) admin(log *slog.Logger) (*kadm.Client, error) {
	k, err := newColumnar(s.Source, log)
	if err != nil {
		return nil, err
	}
	return kadm.NewClient(k.(*columnar).kafka), nil
}

// create creates the topic unless it exists.
func (s *topicSource) create(ctx context.Context, c *client, admin *kadm.Client) error {
	partitions := s.topic.partitions
	if partitions <= 0 {
		partitions = 4 * s.parallelism()
	}
	keep, policy := "-1", "delete"
	why, err := ask(ctx, c, "create the topic "+s.topic.name, func(ctx context.Context) (why error, _ error) {
		made, err := admin.CreateTopic(ctx, int32(partitions), -1, map[string]*string{"retention.ms": &keep, "retention.bytes": &keep, "cleanup.policy": &policy}, s.topic.name)
		var code *kerr.Error
		switch {
		case err == nil:
			s.created.Store((*[16]byte)(&made.ID))
			c.log.Info("created the topic between two parts of the job", "topic", s.topic.name, "partitions", partitions)
		case errors.Is(err, kerr.TopicAlreadyExists):
		case errors.As(err, &code) && !code.Retriable:
			return err, nil
		default:
			return nil, err
		}
		return nil, nil
	})
	if errors.Is(why, kerr.TopicAuthorizationFailed) || errors.Is(why, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("%w: the program may not create the topic %q: grant it the permission Create on the topic, or create the topic yourself: %w", source.ErrPermanent, s.topic.name, why)
	}
	if why != nil {
		return fmt.Errorf("%w: create the topic %q: %w", source.ErrPermanent, s.topic.name, why)
	}
	return err
}

// checkConfig rejects a topic whose configuration loses records silently. The check is skipped if the program is not permitted to
// read the configuration.
func (s *topicSource) checkConfig(ctx context.Context, admin *kadm.Client, log *slog.Logger) error {
	ctx, cancel := context.WithTimeout(ctx, firstLimit)
	defer cancel()
	found, err := admin.DescribeTopicConfigs(ctx, s.topic.name)
	if err != nil || len(found) == 0 || found[0].Err != nil {
		log.Debug("the configuration of the topic is not known", "topic", s.topic.name, "error", err)
		return nil
	}
	for _, c := range found[0].Configs {
		if v := c.MaybeValue(); c.Key == "cleanup.policy" && strings.Contains(v, "compact") {
			return fmt.Errorf("%w: the topic %q is compacted (cleanup.policy=%s): only the newest record of each key would reach the next part of the job; "+
				"set cleanup.policy=delete", source.ErrPermanent, s.topic.name, v)
		}
	}
	return nil
}

// readRecords tracks which records were read long enough ago to be deleted.
type readRecords struct {
	keepFor time.Duration
	mu      sync.Mutex
	noted   []notedPositions
}

type notedPositions struct {
	at        time.Time
	positions []source.Position
}

// noteSteps is how many past sets of checkpoint positions readRecords keeps for one retention period.
const noteSteps = 16

// `note` stores the positions of a completed checkpoint. It returns the positions before which records may be deleted, or nil if
// there is nothing new to delete.
func (r *readRecords) note(now time.Time, positions []source.Position) (before []source.Position) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if n := len(r.noted); n == 0 || now.Sub(r.noted[n-1].at) >= r.keepFor/noteSteps {
		r.noted = append(r.noted, notedPositions{now, append([]source.Position{}, positions...)})
	}
	for len(r.noted) > 0 && now.Sub(r.noted[0].at) >= r.keepFor {
		before, r.noted = r.noted[0].positions, r.noted[1:]
	}
	return before
}

// isCreated reports whether the job created the topic with this id.
func isCreated(created [][]byte, id [16]byte) bool {
	return slices.ContainsFunc(created, func(x []byte) bool { return bytes.Equal(x, id[:]) })
}

// warnNotCreated warns that records pile up in a managed topic. The job deletes records only from topics that it has created.
func (r *topicReader) warnNotCreated() {
	warnOnce(r.log, fmt.Sprintf("Holdfast deletes neither the managed topic %s nor its records, because it has no record that this job created the topic. "+
		"If the name is right, limit the topic's size with retention.ms, and delete the topic when the job is gone", r.source.topic.name))
}

// delete deletes the records before the given positions, if the positions belong to the topic that the job created. If the deletion
// fails, the next call deletes those records too.
func (r *topicReader) delete(splits []source.Split, before []source.Position, created [][]byte) {
	ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
	defer cancel()
	admin, err := r.source.admin(r.log)
	if err != nil {
		return
	}
	defer admin.Close()
	// Kafka deletes records by topic name, and that name may belong to a different topic by now.
	topics, err := admin.ListTopics(ctx, r.source.topic.name)
	id := [16]byte(topics[r.source.topic.name].ID)
	if err != nil || !isCreated(created, id) {
		return
	}
	offsets := kadm.Offsets{}
	for i, p := range before {
		if p.Origin.TopicID == id && p.NextOffset > 0 {
			offsets.Add(kadm.Offset{Topic: splits[i].Topic, Partition: int32(splits[i].Partition), At: p.NextOffset})
		}
	}
	found, err := admin.DeleteRecords(ctx, offsets)
	if err == nil {
		err = found.Error()
	}
	if err != nil {
		warnOnce(r.log, fmt.Sprintf("cannot delete the records that were read from the topic %s; the program needs the permission Delete on it: %v", r.source.topic.name, err))
	}
}
