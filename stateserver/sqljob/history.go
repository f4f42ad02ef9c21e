package sqljob

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector"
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
	topics, err := x.shortenedTopics(ctx, next)
	if len(topics) > 0 && overwrites && !next.bounded() && !x.request.GetAcceptLoss() {
		remedy := "write them to another view"
		if x.before != nil && x.request.GetRebuild() {
			remedy = "leave out --rebuild to keep the history, " + remedy
		}
		return fmt.Errorf("the topic %s is not read from its first offset, so new results would lack its older records; "+
			"%s, or replace the present ones anyway with --rebuild --accept-loss", topics[0], remedy)
	}
	for _, topic := range topics {
		x.warnf("the topic %s is not read from its first offset, so the new results lack its older records", topic)
	}
	return err
}

// shortenedTopics returns the result of shortenedTopic for each source that has one.
func (x *submission) shortenedTopics(ctx context.Context, s *stored) (topics []string, _ error) {
	for _, o := range s.operators(readsRecords) {
		topic, err := x.shortenedTopic(ctx, o)
		if err != nil {
			return nil, fmt.Errorf("%s cannot be read, so the results stay as they are: %w", o.GetSource().GetRelations()[0].GetName(), err)
		}
		if topic != "" {
			topics = append(topics, topic)
		}
	}
	return topics, nil
}

// shortenedTopic returns a topic of a source that has lost its beginning, or "" if there is none.
func (x *submission) shortenedTopic(ctx context.Context, o *planv1.Operator) (string, error) {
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
	for _, split := range splits {
		if split.StartOffset > 0 && connectorOf(o).GetName() == "kafka" {
			return split.Topic, err
		}
	}
	return "", err
}

// checkRecomputable returns why only the user may rebuild a job, or nil. checkHistory adds what only the sources can tell.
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
		case o.GetSource().GetConnector().GetName() == "filesystem":
			return errors.New("files that it has read may be gone; if they are all there, submit the script with --rebuild")
		}
	}
	return nil
}
