package window

import (
	"encoding/json"
	"os"
	"slices"
	"testing"
	"time"
	_ "time/tzdata"

	"pgregory.net/rapid"

	"github.com/holdfast-io/holdfast/internal/require"
	_ "github.com/holdfast-io/holdfast/internal/testseed/rapidseed"
)

// spec is the windows of a vector.
type spec struct {
	Name     string `json:"name"`
	SizeMs   int64  `json:"size_ms"`
	SlideMs  int64  `json:"slide_ms"`
	OffsetMs int64  `json:"offset_ms"`
	Zone     string `json:"zone"`
	Calendar string `json:"calendar"`
}

func (s spec) aligned(t *testing.T) *Aligned {
	t.Helper()
	var zone *time.Location
	var err error
	if s.Zone != "" {
		if zone, err = time.LoadLocation(s.Zone); err != nil {
			t.Fatal(err)
		}
	}
	if s.SlideMs == 0 {
		s.SlideMs = s.SizeMs
	}
	windows := map[string]Assigner{
		"": Sliding(ms(s.SizeMs), ms(s.SlideMs), false), "week": Weeks(), "month": Months(1, false), "quarter": Months(3, false), "year": Months(12, false),
	}[s.Calendar]
	windows.Offset, windows.Zone = ms(s.OffsetMs), zone
	a, err := windows.aligned()
	require.NoError(t, err)
	return a
}

func ms(n int64) time.Duration { return time.Duration(n) * time.Millisecond }

func assigned(a *Aligned, at int64) (all []Window) {
	a.Each(at, func(w Window) bool { all = append(all, w); return true })
	return all
}

func TestAligned_Vectors(t *testing.T) {
	b, err := os.ReadFile("../../../clients/conformance/windows.json")
	require.NoError(t, err)
	var vectors struct {
		Assign []struct {
			spec
			TimeMs  int64      `json:"time_ms"`
			Windows [][2]int64 `json:"windows"`
		} `json:"assign"`
	}
	require.NoError(t, json.Unmarshal(b, &vectors))
	if len(vectors.Assign) < 30 {
		t.Fatalf("%d vectors", len(vectors.Assign))
	}
	for _, v := range vectors.Assign {
		t.Run(v.Name, func(t *testing.T) {
			var want []Window
			for _, w := range v.Windows {
				want = append(want, Window{w[0], w[1]})
			}
			a := v.aligned(t)
			if got := assigned(a, v.TimeMs); !slices.Equal(got, want) {
				t.Errorf("%v, want %v", got, want)
			}
			last, ok := a.LastOf(v.TimeMs)
			if !ok || last.End != want[len(want)-1].End {
				t.Errorf("the last one is %v, %v", last, ok)
			}
		})
	}
}

// Slices have no gap and do not overlap, whatever the clock does and from wherever one looks.
func TestAligned_SlicesCoverTime(t *testing.T) {
	zones := []string{"", "America/New_York", "Europe/Berlin", "Australia/Lord_Howe", "America/Sao_Paulo", "America/Havana", "America/St_Johns", "Africa/Casablanca", "Pacific/Apia", "Asia/Kolkata"}
	steps := []time.Duration{time.Minute, 20 * time.Minute, 30 * time.Minute, time.Hour, 2 * time.Hour, 5 * time.Hour, 6 * time.Hour, 24 * time.Hour, 7 * 24 * time.Hour, 30 * 24 * time.Hour}
	rapid.Check(t, func(r *rapid.T) {
		s := spec{Zone: rapid.SampledFrom(zones).Draw(r, "zone"), SizeMs: rapid.SampledFrom(steps).Draw(r, "step").Milliseconds()}
		s.OffsetMs = rapid.Int64Range(1-s.SizeMs, s.SizeMs-1).Draw(r, "offset") / 60_000 * 60_000
		s.Calendar = rapid.SampledFrom([]string{"", "", "", "week", "month", "quarter", "year"}).Draw(r, "calendar")
		if s.Calendar != "" {
			s.OffsetMs = max(s.OffsetMs, 0) % (28 * day)
		}
		at := rapid.Int64Range(-day*3650, day*365*60).Draw(r, "time")
		w := s.aligned(t).Slice(at)
		if at < w.Start || at >= w.End {
			r.Fatalf("%d is not in its own slice %v", at, w)
		}
		inside := rapid.Int64Range(w.Start, w.End-1).Draw(r, "inside")
		if other := s.aligned(t).Slice(inside); other != w {
			r.Fatalf("%d is in %v, and %d, which is in that, in %v", at, w, inside, other)
		}
		if before, after := s.aligned(t).Slice(w.Start-1), s.aligned(t).Slice(w.End); before.End != w.Start || after.Start != w.End {
			r.Fatalf("%v is between %v and %v", w, before, after)
		}
	})
}

// The windows of a time are all of those that have it, and no others.
func TestAligned_EachIsInOrderAndComplete(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		size, slide := rapid.Int64Range(1, 50).Draw(r, "size"), rapid.Int64Range(1, 50).Draw(r, "slide")
		s := spec{SizeMs: size, SlideMs: slide, OffsetMs: rapid.Int64Range(1-slide, slide-1).Draw(r, "offset")}
		at := rapid.Int64Range(-200, 200).Draw(r, "time")
		var want []Window
		for k := int64(-500); k < 500; k++ {
			if w := (Window{k*slide + s.OffsetMs, k*slide + s.OffsetMs + size}); w.Start <= at && at < w.End {
				want = append(want, w)
			}
		}
		a := s.aligned(t)
		if got := assigned(a, at); !slices.Equal(got, want) {
			r.Fatalf("%v, want %v", got, want)
		}
		last, ok := a.LastOf(at)
		if ok != (len(want) > 0) || ok && last != want[len(want)-1] {
			r.Fatalf("the last one is %v, %v, of %v", last, ok, want)
		}
	})
}

func TestNewAligned_Refuses(t *testing.T) {
	for name, err := range map[string]error{
		"no size": second(NewAligned(0, time.Second, 0, nil)), "no slide": second(NewAligned(time.Second, 0, 0, nil)),
		"half a ms":                            second(NewAligned(1500*time.Microsecond, time.Second, 0, nil)),
		"an offset of a slide":                 second(NewAligned(time.Minute, time.Second, time.Second, nil)),
		"a slide that leaves a rest in a zone": second(NewAligned(5*time.Hour, 2*time.Hour, 0, time.UTC)),
	} {
		if err == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

func second(_ *Aligned, err error) error { return err }

func TestMergeSessions(t *testing.T) {
	open := []Window{{0, 10}, {20, 30}, {40, 50}}
	for _, c := range []struct {
		w, joined   Window
		first, next int
	}{
		{Window{11, 19}, Window{11, 19}, 1, 1}, {Window{10, 19}, Window{0, 19}, 0, 1}, {Window{11, 20}, Window{11, 30}, 1, 2},
		{Window{10, 20}, Window{0, 30}, 0, 2}, {Window{5, 45}, Window{0, 50}, 0, 3}, {Window{60, 70}, Window{60, 70}, 3, 3}, {Window{-9, -1}, Window{-9, -1}, 0, 0},
	} {
		if joined, first, next := mergeSessions(open, c.w); joined != c.joined || first != c.first || next != c.next {
			t.Errorf("%v: %v from %d to %d, want %v from %d to %d", c.w, joined, first, next, c.joined, c.first, c.next)
		}
	}
}
