package through

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/state"
)

// The value of each record in a topic between two parts of a job begins with the record's origin: the job that emitted the record,
// and the newest checkpoint whose cut preceded the record. DESIGN.md, "Through a topic", says why.

const (
	nullValue, someValue = 1, 2 // the first byte
	jobSize              = 12
	originSize           = 1 + jobSize + 8
	// maxOrigins is the maximum number of earlier jobs that may have unread records in a topic.
	maxOrigins = 500
)

// originJob returns a prefix of a job's id that is long enough to identify the job.
func originJob(id string) string { return fmt.Sprintf("%-*.*s", jobSize, jobSize, id) }

// originKey returns a job's key in the state. The key consists of a number that orders the jobs, followed by the job's id.
func originKey(number int, job string) string {
	return fmt.Sprintf("%0*d%s", originDigits, number, job)
}

const originDigits = 8

func newOrigin(job string, after uint64) []byte {
	b := append([]byte{someValue}, originJob(job)...)
	return binary.BigEndian.AppendUint64(b, after)
}

// setAfter sets the checkpoint number in the encoded origin b.
func setAfter(b []byte, checkpoint uint64) { binary.BigEndian.PutUint64(b[1+jobSize:], checkpoint) }

var errForeign = errors.New("another producer has written this record to the topic: give Through a topic of its own")

// `lineage` tracks the jobs whose records belong to this job. A job that starts from another job's snapshot reads that job's
// records up to the snapshot's cut, and emits the later records itself.
type lineage struct {
	job string
	// `before` maps each earlier job to the cut up to which that job's records are read.
	before map[string]uint64
	// `state` stores those cuts and this job's newest cut, under keys made by originKey.
	state *state.Broadcast[string, int64]
	own   string
}

// Open restores the cuts of earlier jobs.
func (l *lineage) Open(op *chain.Operator) (err error) {
	if l.state, err = state.NewBroadcast[string](op, state.Spec[int64]{Name: "origins"}); err != nil {
		return err
	}
	entries, err := l.state.Entries()
	if err != nil {
		return err
	}
	l.before = map[string]uint64{}
	var keys []string
	number := 0
	for key, cut := range entries {
		if _, err := fmt.Sscanf(key[:originDigits], "%d", &number); err != nil {
			return fmt.Errorf("the operator state %q is damaged: %w", key, err)
		}
		if job := key[originDigits:]; job == l.job {
			l.own = key
		} else {
			l.before[job], keys = uint64(cut), append(keys, key)
		}
	}
	if l.own == "" {
		l.own = originKey(number+1, l.job)
	}
	for _, key := range keys[:max(0, len(keys)-maxOrigins)] {
		if err := l.state.Remove(key); err != nil {
			return err
		}
	}
	return nil
}

// SnapshotState notes the newest cut of this job.
func (l *lineage) SnapshotState(checkpoint uint64) error {
	if checkpoint == 0 { // the end of the source
		return nil
	}
	return l.state.Put(l.own, int64(checkpoint))
}

// `take` strips the origin from a record and returns the record's value, or nil for null. ok is false for a record of another job.
func (l *lineage) take(b []byte) (value []byte, ok bool, err error) {
	if len(b) < originSize || b[0] != nullValue && b[0] != someValue {
		return nil, false, errForeign
	}
	if job := b[1 : 1+jobSize]; string(job) != l.job {
		if cut, known := l.before[string(job)]; !known || binary.BigEndian.Uint64(b[1+jobSize:]) >= cut {
			return nil, false, nil
		}
	}
	if b[0] == someValue {
		value = b[originSize:]
	}
	return value, true, nil
}
