// Package source is the contract between Holdfast and what it reads from: a
// source has splits, and a reader delivers the records of some of them in
// batches, each record with its split and its offset.
//
// The packages kafka, file and datagen implement it; a program can bring its
// own.
package source

import (
	"context"
	"errors"
	"log/slog"
	"time"
)

// Spec names what a source reads. It becomes a part of the job's
// specification, so it never carries secrets.
type Spec struct {
	// Connector is "kafka", "file", "datagen", or a name of the program's own.
	Connector string
	// Topics are Kafka topics, or paths.
	Topics []string
	// TopicPattern, instead of Topics, is of all whose whole name matches, those too that
	// come later.
	TopicPattern string
	// DiscoveryInterval is how often splits that were added are looked for; 0: never.
	DiscoveryInterval time.Duration
	// Properties are for display and for telling two jobs apart.
	Properties map[string]string
}

// Split is one independently readable part of a source, for example a Kafka
// partition.
type Split struct {
	Topic     string
	Partition uint32
	// StartOffset is the next offset to read. It counts only where Resolved is
	// set.
	StartOffset int64
	// Resolved tells that StartOffset is a number to be used as it is. A split
	// without one is resolved by Open.
	Resolved bool
	// StopOffset is the first offset that is not read any more, and counts only where
	// Bounded is set.
	StopOffset int64
	Bounded    bool
	// Origin is what StartOffset is of.
	Origin Origin
	// LeaderEpoch is that of the last record before StartOffset, and counts only where
	// Origin has a topic.
	LeaderEpoch int32
}

// Start is the position of a split of which nothing is read yet.
func (s Split) Start() Position {
	p := Position{NextOffset: s.StartOffset, LeaderEpoch: -1, Origin: s.Origin}
	if s.Origin.TopicID != (Origin{}).TopicID {
		p.LeaderEpoch = s.LeaderEpoch
	}
	return p
}

// Origin says which log an offset is of, as far as Kafka names it: a topic of the same
// name may be another one. What is zero is not known.
type Origin struct {
	TopicID   [16]byte
	ClusterID string
}

// Position is where reading one split goes on.
type Position struct {
	// NextOffset is the offset of the next record to read, never of the last
	// one read.
	NextOffset int64
	// LeaderEpoch is Kafka's leader epoch of the last record read, -1 if
	// unknown.
	LeaderEpoch int32
	// Origin is what NextOffset is of.
	Origin Origin
}

// Source makes readers. Its methods are called from several goroutines.
type Source interface {
	// Spec describes the source. An error means that its configuration can
	// never work; it ends the program before a job is made.
	Spec() (Spec, error)
	// DiscoverSplits lists every split. With ResolveOffsets each one carries a
	// start offset as a number, without it none does. The stop offsets of a bounded
	// source are always given: they are fixed here, for every attempt.
	//
	// # Errors
	//
	// ErrSourceNotFound where the source does not exist, ErrPermanent where
	// trying again is of no use. Where the outside is merely down it logs,
	// waits and tries again until ctx ends.
	DiscoverSplits(ctx context.Context, options DiscoverOptions) ([]Split, error)
	// Open begins reading the given splits at their start offsets. A split
	// that is not Resolved is resolved now. Open may wait for the outside
	// until ctx ends.
	//
	// # Errors
	//
	// *OffsetOutOfRangeError, ErrSourceNotFound, or any other.
	Open(ctx context.Context, options OpenOptions) (Reader, error)
}

// Mover is a Source that a person can move while its job keeps the state (holdfast seek).
type Mover interface {
	// FindOffsets lists the splits that are to move, each with the start offset that the destination means. Of
	// Destination.Offsets these are the ones that it names.
	//
	// # Errors
	//
	// As of DiscoverSplits; ErrPermanent also where an offset is not there.
	FindOffsets(ctx context.Context, to Destination) ([]Split, error)
}

// Destination is where a source is to continue; one field is set.
type Destination struct {
	Earliest, Latest bool
	// Time is that of the first record to read, or of one before it.
	Time time.Time
	// Offsets are splits with their start offsets.
	Offsets []Split
	Logger  *slog.Logger
}

// KeyHasher is a Source whose producers place a record by a hash of its key, unless they are told otherwise. What is
// keyed with KeyByCoPartitioned is compared with that.
type KeyHasher interface {
	// KeyHashes are the hashes that are in use.
	KeyHashes() []KeyHash
}

// KeyHash is a way to place records.
type KeyHash struct {
	// Name says who places records so.
	Name string
	// Partition is that of a key, of so many.
	Partition func(key []byte, partitions uint32) uint32
}

// DiscoverOptions tell a source how to list its splits.
type DiscoverOptions struct {
	// ResolveOffsets asks for start offsets as numbers.
	ResolveOffsets bool
	// Known are splits whose positions are known: they are listed, too, but need no start
	// offset.
	Known []Split
	// NewAtFirstOffset: a split that is not among Known is new, and begins at the first
	// offset that it has, whatever the source is told to begin at.
	NewAtFirstOffset bool
	// Restored: the job begins from a snapshot, with the positions of Known.
	Restored bool
	// WithoutGroup: the job leaves the state of an earlier one behind. What its consumer group has committed is that one's,
	// and the source begins where it would without any.
	WithoutGroup bool
	// Created, if not nil, is called before DiscoverSplits returns, for each topic that the source has created for the job.
	// The cluster records the id: see [TopicKeeper].
	Created func(topic string, id [16]byte)
	Logger  *slog.Logger
}

// OpenOptions tell a source what to read.
type OpenOptions struct {
	// Splits are what this reader reads. Records name them by their index here.
	Splits []Split
	// CheckpointsEnabled tells whether positions will be committed for display.
	CheckpointsEnabled bool
	// AcceptGap: a split whose start is not there any more is no *OffsetOutOfRangeError. A
	// person has accepted that, and it begins where reading can continue.
	AcceptGap bool
	Logger    *slog.Logger
}

// Reader reads some splits of a source. Poll, Positions and Close are called
// by one goroutine; CommitForDisplay may be called by another one meanwhile.
type Reader interface {
	// Poll appends at most max records to b. It returns as soon as it has some,
	// and without any after at most 100 ms or when ctx ends. io.EOF, with or
	// without records, means that a bounded source is at its end.
	Poll(ctx context.Context, b *Batch, max int) error
	// Positions appends one position a split, in the order of the splits: what
	// the next Poll would read. It may be beyond the last record's offset + 1,
	// where offsets have gaps, and never below.
	Positions(dst []Position) []Position
	// CommitForDisplay publishes the positions of a decided checkpoint where
	// people look for them, for example as a Kafka group's offsets. They are in the
	// order of the splits, and splits that were added since have none. It returns
	// at once, and failing is no error: nothing is ever read back from there
	// while the job lives.
	CommitForDisplay(positions []Position)
	Close() error
}

// SplitAdder is a Reader that takes more splits while it reads. Without it an attempt that
// is given some begins anew with them.
type SplitAdder interface {
	// AddSplits reads these, too, from their start offsets, and one that is not Resolved
	// from its first offset. They come behind those that are there, in Positions and as
	// indexes of records. It is called by the goroutine of Poll.
	//
	// # Errors
	//
	// As of Open.
	AddSplits(ctx context.Context, splits []Split) error
}

// TopicKeeper is a Reader that deletes records which were read, in topics that its job created and in no others.
type TopicKeeper interface {
	// SetCreatedTopics gives the ids that the cluster has recorded for the job. It is called whenever a checkpoint completes, by
	// the goroutine of CommitForDisplay and before that.
	SetCreatedTopics(ids [][]byte)
}

// HighWatermarker is a Reader that knows where its splits end.
type HighWatermarker interface {
	// HighWatermarks appends the offset behind the last record of each split, in the
	// order of the splits, -1 where it is not known yet. It asks nobody, and may be called
	// by another goroutine than Poll.
	HighWatermarks(dst []int64) []int64
}

// EndWatcher is a Reader that can lose touch with its splits. Event time goes on without a split only while that is known to have
// nothing more, and the ends of a [HighWatermarker] alone are believed however old they are.
type EndWatcher interface {
	// RecentEnds is HighWatermarks with -1 for each split whose end was not confirmed within the last few seconds, or
	// may be older than since. It is called about ten times a second, and only in jobs with event time.
	RecentEnds(dst []int64, since time.Time) []int64
}

// ErrSourceNotFound means that what the source names does not exist.
var ErrSourceNotFound = errors.New("source not found")

// ErrPermanent means that a call can never succeed as it is configured.
var ErrPermanent = errors.New("source cannot be read as configured")
