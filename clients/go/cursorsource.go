package holdfast

import (
	"context"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/chain"
	"github.com/holdfast-io/holdfast/internal/engine/cursorsource"
	"github.com/holdfast-io/holdfast/internal/engine/edgecodec"
)

// CursorSource reads any system that can continue from a cursor, such as a paginated API or a table with increasing ids. A
// checkpoint includes either a whole page and the page's cursor, or neither. Each value therefore counts exactly once, provided
// that reading from the same cursor again returns the values that follow that cursor.
type CursorSource[T any] struct {
	// Read returns the values after a cursor, which is empty at the beginning. `limit` is the preferred maximum number of values.
	// Calls for different splits may be concurrent. An error restarts the job.
	Read func(ctx context.Context, split, cursor string, limit int) (Page[T], error)
	// Splits returns the names of the parts that can be read independently. It must return 1 to 1,000 names of up to 128 bytes
	// each. After an error, Splits is called again. If Splits is nil, there is one split, named "all".
	Splits func(ctx context.Context) ([]string, error)
	// DiscoveryInterval is how often Splits is called to find new splits. If the interval is 0, the source ends when all splits
	// have ended.
	DiscoveryInterval time.Duration
}

// Page is the result of one read of a [CursorSource].
type Page[T any] struct {
	Values []T
	// Cursor is the position at which the next read continues. Its maximum size is 2 KiB. An empty Cursor leaves the position
	// unchanged. A page with values needs a new Cursor or End; otherwise the job is suspended.
	Cursor string
	// End reports that the split has no more values. The split is never read again.
	End bool
	// Wait is the minimum time until the next read of the split. By default, the source pauses only after an empty page, for one
	// second.
	Wait time.Duration
}

// FromCursorSource returns the stream of the values that src reads. T must be a type that can be sent between subtasks without a
// serializer: see [DataStream.Returns]. The values have no timestamps until [AssignTimestampsAndWatermarks] is applied.
//
// The job takes a checkpoint every 10 seconds unless it sets an interval.
func FromCursorSource[T any](env *StreamExecutionEnvironment, uid string, src CursorSource[T]) *DataStream[T] {
	if _, err := edgecodec.New[T](); err != nil {
		env.job.Problem(fmt.Errorf("the values of source %q cannot be encoded: %w", uid, err))
	}
	if src.Read == nil {
		env.job.Problem(fmt.Errorf("source %q needs a Read function", uid))
	}
	p := &pages[T]{CursorSource: src}
	p.codecs.New = func() any { c, _ := edgecodec.New[T](); return &c }
	open := func(source.OpenOptions) (cursorsource.Pages, error) { return p, nil }
	s := FromSource(env, uid, &cursorsource.Source{UID: uid, Discovery: src.DiscoveryInterval, Splits: p.splits, OpenPages: open}, p.decode)
	s.stream.Node.Source.Original = func(r Record) Record {
		if v, err := p.decode(r); err == nil {
			r.Value = chain.Legible(v)
		}
		return r
	}
	return s
}

// FromElements returns a bounded stream of the given values, in their order. It is a [CursorSource] with one split, so a job that
// continues from the state of an earlier run does not read the same values again.
func FromElements[T any](env *StreamExecutionEnvironment, uid string, values ...T) *DataStream[T] {
	s := FromCursorSource(env, uid, CursorSource[T]{Read: func(_ context.Context, _, cursor string, limit int) (Page[T], error) {
		from, _ := strconv.Atoi(cursor) // 0 at the beginning
		to := min(from+limit, len(values))
		return Page[T]{Values: values[min(from, to):to], Cursor: strconv.Itoa(to), End: to == len(values)}, nil
	}})
	s.stream.Node.Source.IsList = true
	return s
}

// pages adapts a CursorSource to the engine, whose batches hold bytes.
type pages[T any] struct {
	CursorSource[T]
	// `codecs` pools *edgecodec.Codec[T] values, because only one goroutine may use a codec at a time.
	codecs sync.Pool
}

func (p *pages[T]) splits(ctx context.Context) ([]string, error) {
	if p.Splits == nil {
		return []string{"all"}, nil
	}
	return chain.Recovered(func() ([]string, error) { return p.Splits(ctx) })
}

// Read implements cursorsource.Pages.
func (p *pages[T]) Read(ctx context.Context, split string, cursor []byte, limit int, add func([]byte, int64)) (cursorsource.Page, error) {
	page, err := p.CursorSource.Read(ctx, split, string(cursor), limit)
	if err == nil && len(page.Values) > 0 && !page.End && (page.Cursor == "" || page.Cursor == string(cursor)) {
		err = &source.UnreadableError{Reason: "the page has values but no new cursor, so it would be read again for ever; " +
			"return the cursor after these values, or set End on the last page"}
	}
	codec, value := p.codecs.Get().(*edgecodec.Codec[T]), []byte{}
	defer p.codecs.Put(codec)
	for i := 0; i < len(page.Values) && err == nil; i++ {
		if value == nil { // the encoding of a nil value
			value = []byte{}
		}
		value, err = codec.Encode(value[:0], page.Values[i])
		add(value, 0)
	}
	return cursorsource.Page{Cursor: []byte(page.Cursor), End: page.End, Wait: page.Wait}, err
}

func (p *pages[T]) decode(r Record) (T, error) {
	codec := p.codecs.Get().(*edgecodec.Codec[T])
	defer p.codecs.Put(codec)
	return codec.Decode(r.Value)
}

// Close implements cursorsource.Pages.
func (p *pages[T]) Close() error { return nil }
