package cursorsource

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/clients/go/source/sourcetest"
	"github.com/holdfast-io/holdfast/internal/require"
)

// readFunc returns the values of a page as the letters of a string.
type readFunc func(split, cursor string) (string, Page, error)

func (f readFunc) Close() error { return nil }

func (f readFunc) Read(_ context.Context, split string, cursor []byte, _ int, add func([]byte, int64)) (Page, error) {
	letters, page, err := f(split, string(cursor))
	for _, letter := range []byte(letters) {
		add([]byte{letter}, 0)
	}
	return page, err
}

func sourceOf(read readFunc, splits ...string) *Source {
	return &Source{
		Splits:    func(context.Context) ([]string, error) { return splits, nil },
		OpenPages: func(source.OpenOptions) (Pages, error) { return read, nil },
	}
}

// The name of each split lists its pages. Some are empty, and the last one has no cursor.
func TestK16_PassesTheSuite(t *testing.T) {
	src := sourceOf(func(split, cursor string) (string, Page, error) {
		letters, _, more := strings.Cut(split[len(cursor):], ",")
		if !more {
			return letters, Page{End: true}, nil
		}
		return letters, Page{Cursor: []byte(cursor + letters + ","), Wait: time.Nanosecond}, nil
	}, "ab,,c,de", "f", ",", "g,h,i,", "jklm,n")
	sourcetest.Run(t, src, strings.Split("abcdefghijklmn", ""))
}

func TestPoll_DropsAPageThatFails(t *testing.T) {
	for want, read := range map[string]readFunc{
		"EOF":                func(_, _ string) (string, Page, error) { return "a", Page{}, io.EOF },
		"at most 2048 bytes": func(_, _ string) (string, Page, error) { return "a", Page{Cursor: make([]byte, 2049)}, nil },
	} {
		r, err := sourceOf(read).Open(t.Context(), source.OpenOptions{Splits: []source.Split{{Topic: "s"}}})
		require.NoError(t, err)
		var b source.Batch
		if err := r.Poll(t.Context(), &b, 1); err == nil || errors.Is(err, io.EOF) || !strings.Contains(err.Error(), want) || b.Len() > 0 {
			t.Errorf("Poll returned %d records and %v, want none and a failure with %q", b.Len(), err, want)
		}
	}
}

func TestPoll_AnUnreadablePageSuspends(t *testing.T) {
	read := func(_, _ string) (string, Page, error) {
		return "a", Page{}, &source.UnreadableError{Reason: "no cursor"}
	}
	r, err := sourceOf(read).Open(t.Context(), source.OpenOptions{Splits: []source.Split{{Topic: "s"}}})
	require.NoError(t, err)
	var b source.Batch
	if err := r.Poll(t.Context(), &b, 1); !errors.As(err, new(*source.UnreadableError)) || b.Len() > 0 {
		t.Errorf("Poll returned %d records and %v, want none and an UnreadableError", b.Len(), err)
	}
}

func TestDiscoverSplits_RefusesBadNames(t *testing.T) {
	for _, names := range [][]string{nil, {""}, {"a", "a"}, {"\xff"}, {strings.Repeat("x", 129)}} {
		if _, err := sourceOf(nil, names...).DiscoverSplits(t.Context(), source.DiscoverOptions{}); !errors.Is(err, source.ErrPermanent) {
			t.Errorf("the splits %q gave %v, want ErrPermanent", names, err)
		}
	}
}
