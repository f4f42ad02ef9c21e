package sqljob

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/lists"
	"github.com/holdfast-io/holdfast/internal/sql/logical"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
	"github.com/holdfast-io/holdfast/stateserver/connector/kafka"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres"
)

// discoveryLimit is how long a submission waits for a source to list its partitions or files.
const discoveryLimit = 10 * time.Second

// overwrites reports whether a job without state would replace rows that an earlier job has computed.
func (x *submission) overwrites(ctx context.Context, next *stored) (yes bool, _ error) {
	if x.before != nil && slices.ContainsFunc(next.results(), func(r *planv1.Result) bool { return !r.Owned && len(r.Key) > 0 }) {
		return true, nil
	}
	err := x.eachTable(ctx, next, func(registry *postgres.Registry, t postgres.Table) error {
		yes = yes || (t.Owned || t.Keyed && registry.HadOwner(ctx, t)) && registry.MayHaveRows(ctx, t)
		return nil
	})
	return yes, err
}

// checkHistory refuses to replace a job or its results if a topic or files cannot be read, or if the new results would lack history.
func (x *submission) checkHistory(ctx context.Context, next *stored) error {
	if next.terminal() != nil {
		return nil
	}
	overwrites, err := x.overwrites(ctx, next)
	if err != nil || !overwrites && x.before == nil {
		return err
	}
	losses, err := x.losses(ctx, next)
	if len(losses) > 0 && overwrites && !next.bounded() && !x.request.GetAcceptLoss() {
		remedy := "write them to another view"
		if x.before != nil && x.request.GetRebuild() {
			remedy = "leave out --rebuild to keep the history, " + remedy
		}
		return fmt.Errorf("%s, so new results would lack its older records; "+
			"%s, or replace the present ones anyway with --rebuild --accept-loss", losses[0], remedy)
	}
	for _, loss := range losses {
		x.warnf("%s, so the new results lack its older records", loss)
	}
	return err
}

// losses returns the result of `loss` for each source that has one.
func (x *submission) losses(ctx context.Context, s *stored) (all []string, _ error) {
	for _, o := range s.operators(readsRecords) {
		loss, err := x.loss(ctx, o)
		if err != nil {
			return nil, fmt.Errorf("%s cannot be read, so the results stay as they are: %w", o.GetSource().GetRelations()[0].GetName(), err)
		}
		if loss != "" {
			all = append(all, loss)
		}
	}
	return all, nil
}

// loss says why a source would not read all records that its topics have had, or returns "".
func (x *submission) loss(ctx context.Context, o *planv1.Operator) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, discoveryLimit)
	defer cancel()
	src, err := openSource(ctx, x.node, x.response.Name, o, connector.Spec{})
	if err != nil {
		return "", err
	}
	splits, err := src.DiscoverSplits(ctx, source.DiscoverOptions{ResolveOffsets: true, Logger: slog.New(slog.DiscardHandler)})
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("its server has not answered within %s; try again when it does", discoveryLimit)
	}
	if err != nil || connectorOf(o).GetName() != logical.Kafka {
		return "", err
	}
	read := lists.FlatMap(x.current.GetSubtasks(), (*holdfastv1.SubtaskDescription).GetPositions)
	if loss := lossOf(splits, read); loss != "" || !slices.ContainsFunc(o.GetSource().GetRelations(), isEvents) {
		return loss, nil
	}
	topics := sortedSet(lists.Map(splits, func(s source.Split) string { return s.Topic }))
	topic, err := kafka.FirstCompacted(ctx, connectorOf(o).GetProperties(), topics, x.node.Connectors().Env)
	if topic == "" {
		return "", err
	}
	return fmt.Sprintf("the topic %s is compacted", topic), nil
}

// isEvents reports whether each record of a relation counts, and not only the last one of its key.
func isEvents(r *planv1.Relation) bool { return !r.GetChanges() }

// lossOf compares the partitions of topics with the positions that a job has reached. It says which topic lacks records, or returns "".
func lossOf(splits []source.Split, read []*holdfastv1.Position) string {
	for _, split := range splits {
		id := split.Origin.TopicID
		isOfAnother := func(p *holdfastv1.Position) bool {
			return p.GetTopic() == split.Topic && p.GetNextOffset() > 0 && len(p.GetTopicId()) > 0 && id != [16]byte{} && !bytes.Equal(p.GetTopicId(), id[:])
		}
		switch {
		case split.StartOffset > 0:
			return fmt.Sprintf("the topic %s is not read from its first offset", split.Topic)
		case slices.ContainsFunc(read, isOfAnother):
			return fmt.Sprintf("the topic %s was deleted and created again", split.Topic)
		}
	}
	return ""
}

// checkRecomputable returns why only the user may rebuild a job, or nil.
func checkRecomputable(s *stored) error {
	for _, r := range s.results() {
		if !r.Owned {
			return fmt.Errorf("%s is not a materialized view; remove the job's rows from it, and submit the script with --rebuild", r.Name)
		}
	}
	for _, o := range s.plan.GetOperators() {
		switch {
		case o.GetLookup() != nil:
			return errors.New("its lookup would join old events with today's rows; if that will do, submit the script with --rebuild")
		case o.GetSource().GetConnector().GetName() == logical.Filesystem:
			return errors.New("files that it has read may be gone; if they are all there, submit the script with --rebuild")
		case readsRecords(o):
			return errors.New("records that it has read may be gone from its topic; submit the script with --rebuild, which checks that")
		}
	}
	return nil
}
