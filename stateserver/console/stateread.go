package console

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/coordinator"
	"github.com/holdfast-io/holdfast/keyedstate"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// state is one that a job declares.
type state struct {
	uid string
	// value is that of an element, if it is an operator state.
	value    *holdfastv1.StateDescriptor
	operator *holdfastv1.OperatorStateDescriptor
}

func statesOf(o *holdfastv1.Operator) (out []state) {
	for _, d := range o.GetStates() {
		out = append(out, state{o.GetUid(), d, nil})
	}
	for _, d := range o.GetOperatorStates() {
		out = append(out, state{o.GetUid(), coordinator.ElementDescriptor(d), d})
	}
	return out
}

func (s state) name() string { return s.value.GetName() }

// id names it among those of the job.
func (s state) id() string { return s.uid + "/" + s.name() }

func (s state) timers() bool { return s.value.GetKind() == holdfastv1.StateKind_STATE_KIND_TIMERS }

// placed reports whether its keys are places in the lists of subtasks.
func (s state) placed() bool {
	return s.operator != nil && s.operator.GetMode() != holdfastv1.OperatorStateMode_OPERATOR_STATE_MODE_BROADCAST
}

func (s state) declaration() string {
	kind, keys := lowerWord(s.value.GetKind(), "STATE_KIND_")+" state", s.value.GetMapKeyType()
	switch {
	case s.timers():
		return "timers"
	case s.operator != nil:
		kind, keys = "operator state ("+lowerWord(s.operator.GetMode(), "OPERATOR_STATE_MODE_")+")", s.operator.GetMapKeyType()
	}
	if keys != "" {
		keys += " to "
	}
	kind += " of " + plain(keys+s.value.GetType())
	if ttl := s.value.GetTtl().GetTtlMs(); ttl > 0 {
		kind += " with a TTL of " + span(ttl)
	}
	return kind
}

// keyType returns the type of the keys by which an operator gets its records; "" if its program does not say.
func (j *job) keyType(uid string) string {
	for _, o := range j.GetSpec().GetOperators() {
		for _, in := range o.GetInputs() {
			if o.GetUid() == uid && in.GetKeyType() != "" {
				return in.GetKeyType()
			}
		}
	}
	return ""
}

// origin is where a state is read: in a directory, else in a checkpoint of the job, else live.
type origin struct {
	path       string
	checkpoint uint64
}

// The origins that have a word in place of a number or a directory.
const (
	fromLive   = "live"
	fromLatest = "latest"
)

func (j *job) origin(from string) (origin, error) {
	switch from = strings.TrimSpace(from); {
	case !utf8.ValidString(from): // refused below
	case from == fromLive:
		return origin{}, nil
	case from == fromLatest && j.GetSummary().GetLatestCompletedCheckpoint() == 0:
		return origin{}, refusal(http.StatusNotFound, "The job has no completed checkpoint yet.")
	case from == fromLatest:
		return origin{checkpoint: j.GetSummary().GetLatestCompletedCheckpoint()}, nil
	case strings.HasPrefix(from, "/"):
		return origin{path: "file://" + from}, nil
	case strings.Contains(from, ":"):
		return origin{path: from}, nil
	}
	n, err := strconv.ParseUint(from, 10, 64)
	if err != nil || n == 0 {
		return origin{}, refusal(http.StatusBadRequest, "“%s” is neither the number of a checkpoint nor a directory.", plain(cut(from, 200)))
	}
	return origin{checkpoint: n}, nil
}

func (o origin) String() string {
	switch {
	case o.path != "":
		return plain(o.path)
	case o.checkpoint != 0:
		return fmt.Sprintf("checkpoint %d", o.checkpoint)
	}
	return "the live state"
}

// reader reads one state for a visit.
type reader struct {
	*job
	declared state
	// keys is the type as which keys are shown.
	keys string
}

// batch takes entries and where the next ones begin, "" after the last. It returns whether it wants those.
type batch func(entries []*holdfastv1.StateEntry, next string) (more bool)

// scan reads from a place that an earlier batch has named, or from the beginning.
func (r *reader) scan(o origin, from string, size int, take batch) error {
	if o.path != "" {
		return r.scanSnapshot(o.path, nil, from, size, take)
	}
	token, err := base64.RawURLEncoding.DecodeString(from)
	if err != nil {
		return errNoSuchPage
	}
	for {
		answer, err := askWithin(r.visit, longWait, r.state.Scan, &holdfastv1.ScanRequest{State: r.selector(o), PageSize: uint32(size), PageToken: token})
		if err != nil {
			return err
		}
		token = answer.GetNextPageToken()
		if len(token) > 0 && len(answer.GetEntries()) == 0 { // all of them have expired
			continue
		}
		if !take(answer.GetEntries(), base64.RawURLEncoding.EncodeToString(token)) || len(token) == 0 {
			return nil
		}
	}
}

var errNoSuchPage = refusal(http.StatusBadRequest, "This page of the state does not exist. Go back to the first one.")

func (r *reader) selector(o origin) *holdfastv1.StateSelector {
	return &holdfastv1.StateSelector{Job: r.id(), OperatorUid: r.declared.uid, StateName: r.declared.name(), CheckpointId: o.checkpoint}
}

// scanSnapshot is scan of a directory, whose places are counts of entries. Values come as the job would have them after a restore.
func (r *reader) scanSnapshot(path string, keys [][]byte, from string, size int, take batch) error {
	skip, err := strconv.Atoi(cmp.Or(from, "0"))
	if err != nil || skip < 0 {
		return errNoSuchPage
	}
	request := &holdfastv1.ReadSnapshotRequest{Path: path, OperatorUid: r.declared.uid, StateName: r.declared.name(), Keys: keys, InParts: true, DeclaredOperator: r.declared.operator}
	if r.declared.operator == nil {
		request.Declared = r.declared.value
	}
	ctx, cancel := context.WithCancel(r.ctx)
	defer cancel()
	stream, err := r.state.ReadSnapshot(ctx, request)
	var entries []*holdfastv1.StateEntry
	for seen := 0; err == nil; {
		var answer *holdfastv1.ReadSnapshotResponse
		answer, err = stream.Recv()
		for _, e := range answer.GetEntries() {
			if len(entries) == size {
				if !take(entries, strconv.Itoa(seen)) {
					return nil
				}
				entries = nil
			}
			if seen++; seen > skip {
				entries = append(entries, e)
			}
		}
	}
	if !errors.Is(err, io.EOF) {
		return err
	}
	take(entries, "")
	return nil
}

// get reads one key. Of an operator state each subtask may have it.
func (r *reader) get(o origin, typed string) (found []*holdfastv1.StateEntry, err error) {
	key, ok := encode(r.keys, typed)
	switch {
	case r.declared.timers():
		return nil, refusal(http.StatusBadRequest, "Timers cannot be looked up by their key. Leave the key empty to list them.")
	case r.declared.placed():
		place, err := strconv.ParseUint(strings.TrimSpace(typed), 10, 64)
		if err != nil {
			return nil, refusal(http.StatusBadRequest, "The key of this state is a place in a list, a whole number from 0.")
		}
		key = binary.BigEndian.AppendUint64(nil, place)
	case !ok:
		return nil, refusal(http.StatusBadRequest, "The key “%s” is not of the type %s.", plain(cut(typed, 200)), r.keys)
	}
	if o.path != "" {
		err = r.scanSnapshot(o.path, [][]byte{key}, "", maxRows, func(entries []*holdfastv1.StateEntry, _ string) bool {
			found = entries
			return false
		})
		return found, err
	}
	answer, err := askWithin(r.visit, longWait, r.state.Get, &holdfastv1.GetRequest{State: r.selector(o), Keys: [][]byte{key}})
	return slices.DeleteFunc(answer.GetEntries(), func(e *holdfastv1.StateEntry) bool { return !e.GetFound() }), err
}

// at reads at an origin that a person has named. The latest checkpoint may give way to a newer one meanwhile: then read is called
// again with that.
func (r *reader) at(from string, read func(origin) error) (origin, error) {
	const tries = 3
	for try := 1; ; try++ {
		o, err := r.origin(from)
		if err != nil {
			return o, err
		}
		if err = read(o); from != fromLatest || try == tries || err == nil || !r.subsumed(o) {
			return o, err
		}
	}
}

// subsumed reports whether there is a newer checkpoint, and makes that the latest one.
func (r *reader) subsumed(o origin) bool {
	answer, err := ask(r.visit, r.jobs.Describe, &holdfastv1.DescribeRequest{Job: r.id()})
	if err != nil {
		return false
	}
	r.JobDescription = answer.GetJob()
	return r.GetSummary().GetLatestCompletedCheckpoint() > o.checkpoint
}

// entry is a decoded one, as it is exported.
type entry struct {
	// Subtask is set of an operator state.
	Subtask *uint32 `json:"subtask,omitempty"`
	Key     any     `json:"key"`
	// Value is the time and the name of a timer.
	Value any `json:"value"`
	// Updated is set of a state with a TTL.
	Updated string `json:"updated,omitempty"`
}

func (r *reader) decode(e *holdfastv1.StateEntry) (out entry) {
	if timer, ok := keyedstate.SplitTimer(e.GetKey()); ok && r.declared.timers() {
		out = entry{Key: decode(r.keys, timer.Key), Value: eventTime(timer.TimeMs)}
		if len(timer.Name) > 0 {
			out.Value = eventTime(timer.TimeMs) + " " + plain(valueText(decode("", timer.Name)))
		}
		return out
	}
	out.Key = decode(r.keys, e.GetKey())
	if r.declared.operator != nil {
		out.Subtask = new(e.GetKeyGroup())
	}
	if r.declared.placed() && len(e.GetKey()) == 8 {
		out.Key = binary.BigEndian.Uint64(e.GetKey())
	}
	var updated int64
	if out.Value, updated = decodeState(r.declared.value, e.GetValue()); updated != 0 {
		out.Updated = eventTime(updated)
	}
	return out
}
