package slot

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// `finders` tracks the searches that answer DiscoverSplits. Each search has its own goroutine, because a search blocks for as long
// as the external system is down (rule 4.1).
type finders struct {
	mu      sync.Mutex
	running map[search]*finder
}

// A `search` identifies a request for splits. Different requests about the same source run concurrently.
type search struct {
	uid     string
	request uint64
}

type finder struct{ cancel context.CancelFunc }

// `start` begins a search, unless the same request is already being answered on this stream.
func (f *finders) start(ctx context.Context, r *reader, ask *holdfastv1.DiscoverSplits) {
	src := r.session.cfg.Sources[ask.GetOperatorUid()]
	if src == nil {
		r.session.log.Error("asked for splits of an unknown operator", "operator", ask.GetOperatorUid())
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	id := search{ask.GetOperatorUid(), ask.GetRequestId()}
	if f.running[id] != nil {
		return
	}
	if f.running == nil {
		f.running = map[search]*finder{}
	}
	ctx, cancel := context.WithCancel(ctx)
	one := &finder{cancel}
	f.running[id] = one
	go func() {
		found := r.session.discover(ctx, src, ask)
		f.done(id, one) // before the answer, because the host may ask again as soon as it has that
		if found == nil {
			return
		}
		r.session.send(r.gen, &holdfastv1.OperatorMessage{
			Message: &holdfastv1.OperatorMessage_SplitsFound{SplitsFound: found},
		})
	}()
}

func (f *finders) done(id search, one *finder) {
	one.cancel()
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.running[id] == one {
		delete(f.running, id)
	}
}

// `stop` cancels all searches, because the stream that requested the searches has ended.
func (f *finders) stop() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, one := range f.running {
		one.cancel()
	}
	f.running = nil
}

// `find` asks a source for its splits or, if a user repositions the source, for the positions at which the splits continue.
func find(ctx context.Context, src source.Source, ask *holdfastv1.DiscoverSplits, options source.DiscoverOptions) ([]source.Split, error) {
	to := ask.GetSought()
	if to == nil {
		return src.DiscoverSplits(ctx, options)
	}
	m, ok := src.(source.Mover)
	if !ok {
		return nil, fmt.Errorf("%w: the source %q cannot be moved: it does not implement source.Mover", source.ErrPermanent, ask.GetOperatorUid())
	}
	d := source.Destination{Earliest: to.GetEarliest(), Latest: to.GetLatest(), Logger: options.Logger}
	if _, byTime := to.GetTo().(*holdfastv1.SeekTarget_TimeMs); byTime {
		d.Time = time.UnixMilli(to.GetTimeMs())
	}
	for _, p := range to.GetOffsets().GetPositions() {
		d.Offsets = append(d.Offsets, source.Split{Topic: p.GetTopic(), Partition: p.GetPartition(), StartOffset: p.GetNextOffset(), Resolved: true, LeaderEpoch: -1})
	}
	return m.FindOffsets(ctx, d)
}

// `discover` asks the source for its splits, and retries until the source answers. `discover` returns nil if the stream ends first.
func (s *session) discover(ctx context.Context, src source.Source, ask *holdfastv1.DiscoverSplits) *holdfastv1.SplitsFound {
	found := &holdfastv1.SplitsFound{OperatorUid: ask.GetOperatorUid(), RequestId: ask.GetRequestId()}
	options := source.DiscoverOptions{ResolveOffsets: ask.GetResolveOffsets(), NewAtFirstOffset: ask.GetNewAtFirstOffset(),
		AtEnd: ask.GetAtEnd(), WithoutGroup: ask.GetWithoutGroup(), Restored: ask.GetRequestId() == 0 && len(ask.GetKnown()) > 0, Logger: s.log}
	options.Created = func(topic string, id [16]byte) {
		found.CreatedTopics = append(found.CreatedTopics, &holdfastv1.CreatedTopic{Topic: topic, TopicId: id[:]})
	}
	for _, sp := range ask.GetKnown() {
		options.Known = append(options.Known, splitOf(sp))
	}
	for {
		splits, err := find(ctx, src, ask, options)
		switch {
		case err == nil:
			found.Splits, found.Sought = splitsProto(splits), ask.GetSought() != nil
			return found
		case ctx.Err() != nil:
			return nil
		case errors.Is(err, source.ErrSourceNotFound), errors.Is(err, source.ErrPermanent):
			s.log.Error("no splits", "operator", ask.GetOperatorUid(), "error", err)
			found.Error = sourceError(err)
			// error.proto requires SOURCE_NOT_FOUND to name the topic.
			if spec, err := src.Spec(); err == nil && found.Error.Metadata == nil {
				found.Error.Metadata = map[string]string{"topic": strings.Join(spec.Topics, ",")}
			}
			return found
		}
		s.log.Warn("no splits yet, trying again", "operator", ask.GetOperatorUid(), "error", err)
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(time.Second):
		}
	}
}
