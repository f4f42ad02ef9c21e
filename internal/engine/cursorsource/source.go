// Package cursorsource builds a source from two functions of a program: one lists the splits, and the other reads a page of a
// split, starting at a cursor (rule K16).
package cursorsource

import (
	"context"
	"fmt"
	"time"
	"unicode/utf8"

	"github.com/holdfast-io/holdfast/clients/go/source"
)

// Limits on the results of a program's functions.
const (
	maxSplits, maxNameBytes = 1000, 128
	maxCursorBytes          = 2 << 10
)

// Page says how a split continues after the records that were just read.
type Page struct {
	// Cursor is empty if the cursor has not moved.
	Cursor []byte
	End    bool
	// Wait is the minimum time until the next read. If Wait is 0, the reader pauses only after an empty page.
	Wait time.Duration
}

// Pages reads the splits of one attempt, one call at a time.
type Pages interface {
	// Read passes the records after `cursor` to `add`, which copies the bytes. `limit` is a hint, which Read may exceed. A
	// *source.UnreadableError suspends the job.
	Read(ctx context.Context, split string, cursor []byte, limit int, add func(value []byte, timestamp int64)) (Page, error)
	Close() error
}

// Source implements source.Stateful.
type Source struct {
	UID string
	// Discovery is how often Splits is called again. If Discovery is 0, the source ends when all its splits have ended.
	Discovery time.Duration
	Splits    func(context.Context) ([]string, error)
	OpenPages func(source.OpenOptions) (Pages, error)
}

// Spec implements source.Source.
func (s *Source) Spec() (source.Spec, error) {
	if s.Discovery != 0 && s.Discovery < time.Millisecond {
		return source.Spec{}, fmt.Errorf("%w: the discovery interval must be 0 or at least 1 ms, got %s", source.ErrPermanent, s.Discovery)
	}
	return source.Spec{Connector: "program", Topics: []string{s.UID}, DiscoveryInterval: s.Discovery}, nil
}

// HoldsTime implements source.Stateful.
func (s *Source) HoldsTime() bool { return false }

// DiscoverSplits implements source.Source.
func (s *Source) DiscoverSplits(ctx context.Context, options source.DiscoverOptions) (splits []source.Split, _ error) {
	names, err := s.Splits(ctx)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 || len(names) > maxSplits {
		return nil, fmt.Errorf("%w: the source %q must have 1 to %d splits, got %d", source.ErrPermanent, s.UID, maxSplits, len(names))
	}
	listed := map[string]bool{}
	for _, name := range names {
		if name == "" || len(name) > maxNameBytes || !utf8.ValidString(name) || listed[name] {
			return nil, fmt.Errorf("%w: the splits of source %q must have different names of 1 to %d bytes of UTF-8, got %.140q", source.ErrPermanent, s.UID, maxNameBytes, name)
		}
		listed[name], splits = true, append(splits, source.Split{Topic: name, Resolved: options.ResolveOffsets})
	}
	return splits, nil
}

// Open implements source.Source.
func (s *Source) Open(ctx context.Context, options source.OpenOptions) (source.Reader, error) {
	r := &reader{endless: s.Discovery > 0, restored: map[string]place{}}
	for _, element := range options.State {
		p, err := decodePlace(element)
		if err != nil {
			return nil, err
		}
		r.restored[p.name] = p
	}
	var err error
	if r.pages, err = s.OpenPages(options); err != nil {
		return nil, err
	}
	return r, r.AddSplits(ctx, options.Splits)
}
