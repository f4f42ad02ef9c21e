package output

import (
	"context"
	"crypto/sha256"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"google.golang.org/protobuf/proto"

	"github.com/holdfast-io/holdfast/coordinator"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/failure"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
	"github.com/holdfast-io/holdfast/stateserver/publish"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

// The publishers of a node put into Kafka what the state machine says is to be published
// by this process (rules E7 to E14 of docs/exactly-once.md). They keep nothing: another
// node continues where the log and the markers in Kafka are.

const (
	// publishTick is how often the publishers are compared with the log at least.
	publishTick = time.Second
	// publishPause is what a publisher waits that cannot begin, and how often one that
	// has a problem looks whether its properties have changed.
	publishPause = 5 * time.Second
	// openUnits is how many units are read at a time for one cluster of Kafka.
	openUnits = 8
)

// PublishFunc publishes the output of a sink, as [publish.Run] does.
type PublishFunc func(ctx context.Context, id string, topics []string, client *publish.Client, s publish.Sink, log *slog.Logger) error

// CommittedFunc is called when a unit has reached the topics of its sink, with the time when this node first knew of the unit. It must not
// block.
type CommittedFunc func(sinkID string, topics []string, u *holdfastv1.OutputUnit, seen, committed time.Time)

// Publishers runs the publishers that the log assigns to this node.
type Publishers struct {
	node        Node
	directories *jobfiles.Directories
	log         *slog.Logger
	// incarnation is that of this process, to which the log gives sinks.
	incarnation string
	metrics     *publishMetrics
	publish     PublishFunc
	committed   CommittedFunc
	// resolve fills references in properties.
	resolve  resolver
	clients  shared[*kafkaClient]
	storages shared[storage.Storage]

	mu      sync.Mutex
	running map[publicationKey]*publication
}

// publicationKey names an assignment.
type publicationKey struct {
	job, sink string
	token     uint64
}

// kafkaClient is a connection to a cluster of Kafka with one set of properties.
type kafkaClient struct {
	*publish.Client
	// open has a place for each unit that is read.
	open chan struct{}
}

// NewPublishers creates the publishers of a process. If do is nil they publish to Kafka. secrets is the directory of the files that sink
// properties may refer to, or "" for none.
func NewPublishers(node Node, incarnation string, directories *jobfiles.Directories, log *slog.Logger, do PublishFunc, secrets string, committed CommittedFunc) *Publishers {
	if do == nil {
		do = publish.Run
	}
	return &Publishers{
		node: node, directories: directories, log: log, incarnation: incarnation, metrics: newPublishMetrics(), publish: do, committed: committed,
		resolve: resolver{directory: secrets}, running: map[publicationKey]*publication{},
		clients: newShared(func(c *kafkaClient) { c.Close() }),
		storages: newShared(func(st storage.Storage) {
			_ = st.Close() // it was only read
		}),
	}
}

// Collectors returns the metrics of the publishers.
func (p *Publishers) Collectors() []prometheus.Collector { return p.metrics.all() }

// Run starts and stops publishers to match the assignments in the log, until ctx ends.
func (p *Publishers) Run(ctx context.Context) {
	changes, stop := p.node.Watch("")
	defer stop()
	tick := time.NewTicker(publishTick)
	defer tick.Stop()
	for {
		p.step(ctx)
		select {
		case <-changes:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// step begins what is new, ends what is over, and tells the others what has changed.
func (p *Publishers) step(ctx context.Context) {
	var due []coordinator.Publication
	p.node.Read(func(m *coordinator.Machine, _ *keyed.Store) {
		due = m.Publications(p.node.ID(), p.incarnation)
	})
	p.mu.Lock()
	defer p.mu.Unlock()
	over := maps.Clone(p.running)
	for _, d := range due {
		k := publicationKey{d.JobID, d.SinkID, d.Token}
		delete(over, k)
		w := p.running[k]
		if w == nil {
			w = p.begin(ctx, k, d)
		}
		w.saw(d)
	}
	for k, w := range over {
		delete(p.running, k)
		w.cancel()
		w.notify() // it may look before its context ends
	}
}

// begin begins an assignment. The caller holds mu.
func (p *Publishers) begin(ctx context.Context, k publicationKey, d coordinator.Publication) *publication {
	ctx, cancel := context.WithCancel(ctx)
	w := &publication{
		p: p, key: k, spec: d.Spec, cancel: cancel, changed: make(chan struct{}), seen: map[uint64]time.Time{},
		log: p.log.With("job", k.job, "sink", k.sink, "token", k.token),
	}
	p.running[k] = w
	w.log.Info("publishing a sink")
	p.node.Go(func() {
		defer cancel()
		w.run(ctx)
	})
	return w
}

// Usage returns how much output the publishers of this node have yet to publish.
func (p *Publishers) Usage() (units, bytes, problems int) {
	p.node.Read(func(m *coordinator.Machine, _ *keyed.Store) {
		for _, d := range m.Publications(p.node.ID(), p.incarnation) {
			for _, u := range d.Units {
				units++
				bytes += int(u.Size)
			}
			if d.Problem != nil {
				problems++
			}
		}
	})
	return units, bytes, problems
}

// run publishes until the assignment has ended, again whenever the properties have changed.
func (w *publication) run(ctx context.Context) {
	for ctx.Err() == nil {
		err := w.once(ctx)
		switch {
		case ctx.Err() != nil:
		case err == nil:
			return // it is over; step forgets it
		case errors.Is(err, errPropertiesChanged):
			w.log.Info("the properties of a sink have changed; connecting again")
			continue
		default:
			w.log.Warn("a sink cannot be published; trying again", "in_seconds", publishPause.Seconds(), "err", err)
			w.cannotBegin(ctx, err)
		}
		select {
		case <-time.After(publishPause):
		case <-ctx.Done():
		}
	}
}

// errPropertiesChanged ends a connection whose secrets are not what they were.
var errPropertiesChanged = errors.New("the properties have changed")

// client connects with the properties of a sink as they are now. They are known by key. release is called once, if there is no error.
func (p *Publishers) client(spec *holdfastv1.SinkSpec) (client *kafkaClient, key string, release func(), err error) {
	props, err := p.resolve.properties(spec.GetProperties())
	if err != nil {
		return nil, "", nil, err
	}
	key = propertiesKey(props)
	client, release, err = p.clients.get(key, func() (*kafkaClient, error) {
		c, err := publish.NewClient(props, publish.OnFenced(p.metrics.fenced.Inc), publish.From("node "+p.node.Name()))
		return &kafkaClient{Client: c, open: make(chan struct{}, openUnits)}, err
	})
	return client, key, release, err
}

// DeleteTopics deletes those topics of a sink that are among created. stays explains why a topic will never be deleted; after err, try again.
func (p *Publishers) DeleteTopics(ctx context.Context, spec *holdfastv1.SinkSpec, created []*holdfastv1.CreatedTopic) (stays, err error) {
	client, _, release, err := p.client(spec)
	if err != nil {
		return nil, err
	}
	defer release()
	for _, name := range spec.GetTopics() {
		var ids [][16]byte
		for _, t := range created {
			if t.Topic == name {
				ids = append(ids, [16]byte(t.TopicId))
			}
		}
		if err := client.DeleteTopic(ctx, name, ids); errors.Is(err, publish.ErrTopicStays) {
			stays = err
		} else if err != nil {
			return nil, err
		}
	}
	return stays, nil
}

// once publishes with the properties as they are now.
func (w *publication) once(ctx context.Context) error {
	client, key, release, err := w.p.client(w.spec)
	if err != nil {
		return err
	}
	defer release()
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	w.use(client)
	go w.watchProperties(ctx, key, cancel)
	err = w.p.publish(ctx, w.key.sink, w.spec.GetTopics(), client.Client, w, w.log)
	if cause := context.Cause(ctx); errors.Is(cause, errPropertiesChanged) {
		return cause
	}
	return err
}

// watchProperties ends the connection of a sink that has a problem once its properties are
// others: a secret may have been replaced.
func (w *publication) watchProperties(ctx context.Context, key string, changed func(error)) {
	tick := time.NewTicker(publishPause)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
		if !w.troubled.Load() {
			continue
		}
		if props, err := w.p.resolve.properties(w.spec.GetProperties()); err == nil && propertiesKey(props) != key {
			changed(errPropertiesChanged)
			return
		}
	}
}

// propertiesKey tells properties apart without keeping secrets.
func propertiesKey(props map[string]string) string {
	h := sha256.New()
	for _, k := range slices.Sorted(maps.Keys(props)) {
		for _, s := range []string{k, props[k]} {
			sum := sha256.Sum256([]byte(s))
			h.Write(sum[:])
		}
	}
	return string(h.Sum(nil))
}

// cannotBegin tells people why nothing is published, once as long as it is the same.
func (w *publication) cannotBegin(ctx context.Context, err error) {
	e := coordinator.Failure(holdfastv1.ErrorReason_ERROR_REASON_EXTERNAL, "node "+w.p.node.Name()+" cannot connect: "+err.Error(), "sink", w.key.sink)
	if d, ok := w.read(); !ok || proto.Equal(d.Problem, failure.Clip(e)) {
		return
	}
	if told := w.Problem(ctx, e); told != nil && ctx.Err() == nil {
		w.log.Info("a problem of a sink could not be recorded", "err", told)
	}
}
