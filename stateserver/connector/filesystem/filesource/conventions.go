package filesource

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/rows/textfile"
	"github.com/holdfast-io/holdfast/stateserver/storage"
)

const (
	// surveyedFiles is how many of a listing's new files a reader looks into once it has met an ambiguous value.
	surveyedFiles = 64
	// storedConventions is how many conventions a checkpoint has at most. They fit into cursorRoom.
	storedConventions = 256
)

// `survey` has what a reader knows about the ambiguous values of the whole source, including the files of other readers.
type survey struct {
	conventions *rows.Conventions
	// `active` is set once the source has had an ambiguous value.
	active bool
	// `seen` has the files of the last listing, up to listedFiles, and `due` those that were not looked into in this version.
	seen map[fileID]string
	due  []*file
	// `encoded` is the state element as of encodedAt changes.
	encoded   []byte
	encodedAt int
}

// `listed` takes the files of all readers from a listing.
func (s *survey) listed(files []*file) {
	before := s.seen
	s.seen, s.due = map[fileID]string{}, nil
	for _, f := range files {
		s.seen[f.id] = f.Version
		if !s.active || before[f.id] != f.Version {
			s.due = append(s.due, f)
		}
	}
}

// lookAround learns from the first rows of the files that are due.
func (r *reader) lookAround(ctx context.Context) error {
	if !r.survey.active || len(r.survey.due) == 0 {
		return nil
	}
	slices.SortFunc(r.survey.due, func(a, b *file) int { return strings.Compare(a.url, b.url) })
	shown, err := r.conventionsOf(ctx, spread(r.survey.due, surveyedFiles))
	if err != nil {
		return storeFailure(err)
	}
	r.survey.due = nil
	r.survey.conventions.Learn(shown)
	return r.conflict()
}

// conventionsOf returns what the first rows of some files show. A file that cannot be read is left to its own reader.
func (s *fileSource) conventionsOf(ctx context.Context, files []*file) (*rows.Conventions, error) {
	found := new(rows.Conventions)
	for _, f := range files {
		err := s.eachFile(ctx, []*file{f}, func(in rows.File) error {
			in.Conventions = found
			return s.eachRow(in, textfile.HeadSize, &guesses{byName: map[string]*guess{}}, func([]byte, error) error { return nil })
		})
		if errors.As(err, new(*storage.Error)) && !errors.Is(err, storage.ErrChanged) && !isLasting(err) {
			return nil, err
		}
	}
	shown := new(rows.Conventions)
	shown.Learn(found)
	return shown, ctx.Err()
}

// startSurvey takes back the batch that has the source's first ambiguous value, so that the batch is read again with what the other
// files show. `before` is the file's cursor before that batch.
func (r *reader) startSurvey(ctx context.Context, b *source.Batch, before cursor) error {
	b.Reset()
	r.cursors[before.ID] = &before
	if before.Position == nil {
		delete(r.cursors, before.ID)
	}
	shown := new(rows.Conventions)
	shown.Learn(r.survey.conventions)
	r.survey.conventions, r.survey.active, r.survey.encoded = shown, true, nil
	return cmp.Or(r.Close(), r.lookAround(ctx))
}

// `conflict` returns the error that suspends the job if the source contradicts the way in which an ambiguous value was read.
func (r *reader) conflict() error {
	if err := r.survey.conventions.Conflict(); err != nil {
		return &source.UnreadableError{Reason: err.Error() + ". If earlier rows were misread, start from scratch with `holdfast run --fresh`"}
	}
	return nil
}

// `encode` returns the state element of the conventions. Those that were used come first.
func (s *survey) encode() []byte {
	if s.encoded != nil && s.encodedAt == s.conventions.Changes() {
		return s.encoded
	}
	facts := maps.Collect(s.conventions.All())
	keys := slices.SortedFunc(maps.Keys(facts), func(a, b uint64) int { return cmp.Or(cmp.Compare(facts[b], facts[a]), cmp.Compare(a, b)) })
	s.encoded, s.encodedAt = []byte{tagFinished}, s.conventions.Changes()
	for _, key := range keys[:min(len(keys), storedConventions)] {
		s.encoded = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(s.encoded, key), uint32(facts[key])<<16|conventionMark)
	}
	return s.encoded
}
