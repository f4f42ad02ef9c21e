package output

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/internal/diskspace"
	internalv1 "github.com/holdfast-io/holdfast/proto/holdfast/internalv1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
	"github.com/holdfast-io/holdfast/raftstore/keyed"
	"github.com/holdfast-io/holdfast/stateserver/jobfiles"
)

// Node is the part of a node that this package depends on.
type Node interface {
	ID() string
	Name() string
	// Read, Watch and WaitApplied operate on the state that this node has applied so far. ReadIndex returns the commit index of the
	// log.
	Read(fn func(view *coordinator.View, k *keyed.Store))
	Watch(jobID string) (changes <-chan struct{}, cancel func())
	WaitApplied(ctx context.Context, index uint64) error
	ReadIndex(ctx context.Context) (uint64, error)
	Do(ctx context.Context, c *internalv1.Command) (*internalv1.CommandResult, uint64, *holdfastv1.Error)
	Now() time.Time
	Go(f func())
}

// SpoolConfig sets the directory and the size limits of spools.
type SpoolConfig struct {
	// StateDir is the directory for working state. Spools use a subdirectory with a dot in its name, so that the subdirectory
	// cannot collide with a state backend's directory.
	StateDir string
	// Bytes limits the size of a subtask's spool. 0 means 64 MiB.
	Bytes int64
	// Changed is called when a spool crosses half of its limit in either direction. A half-full spool makes the leader begin a
	// checkpoint early.
	Changed func()
	// Disk is asked for room before each write; it may be nil.
	Disk *diskspace.Guard
	// WriteFailed is given each error with which the output of a job could not be written.
	WriteFailed func(job string, err error)
}

// Spools holds the spools of this node, where output waits for its checkpoint.
type Spools struct {
	node        Node
	directories *jobfiles.Directories
	log         *slog.Logger
	dir         string
	limit       int64
	changed     func()
	disk        *diskspace.Guard
	writeFailed func(job string, err error)

	mu  sync.Mutex
	all map[*Attempt]bool
}

// NewSpools creates the spools of a node, and removes the files that an earlier process left.
func NewSpools(node Node, directories *jobfiles.Directories, log *slog.Logger, cfg SpoolConfig) (*Spools, error) {
	p := &Spools{
		node: node, directories: directories, log: log, dir: filepath.Join(cfg.StateDir, "sink.spool"), limit: cfg.Bytes, changed: cfg.Changed, disk: cfg.Disk,
		writeFailed: cfg.WriteFailed, all: map[*Attempt]bool{},
	}
	if p.limit <= 0 {
		p.limit = defaultSpoolBytes
	}
	if err := os.RemoveAll(p.dir); err != nil {
		return nil, fmt.Errorf("remove the output that an earlier process left in %s: %w", p.dir, err)
	}
	return p, nil
}

func (p *Spools) add(o *Attempt) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all[o] = true
}

func (p *Spools) remove(o *Attempt) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.all, o)
}

// Usage returns the number of spools and their total size.
func (p *Spools) Usage() (n int, bytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for o := range p.all {
		bytes += o.size.Load()
	}
	return len(p.all), bytes
}

// FullJobs returns the jobs with a half-full spool. An early checkpoint would empty such a spool.
func (p *Spools) FullJobs() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	var jobs []string
	for o := range p.all {
		if o.full.Load() && !slices.Contains(jobs, o.JobID) {
			jobs = append(jobs, o.JobID)
		}
	}
	slices.Sort(jobs)
	return jobs
}
