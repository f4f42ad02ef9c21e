//go:build full

package console

import (
	"bytes"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestConsole_Pictures takes the pictures of docs/guides/console.md.
func TestConsole_Pictures(t *testing.T) {
	dir := os.Getenv("HOLDFAST_TEST_PICTURES")
	if dir == "" {
		t.Skip("`make pictures` runs it")
	}
	s := startShop(t, 0)
	fillCharts := func() {
		until := time.Now().Add(20 * time.Second).UnixMilli()
		s.waitForSample(0, "a later time", func(x *holdfastv1.JobSample) bool { return x.TimeMs > until })
	}
	fillCharts()
	s.program.Kill()
	s.start()
	fillCharts()
	s.order(unknownCustomer, "33.00", time.Now())
	s.incident()
	fillCharts()
	b := startBrowser(t)
	for _, p := range []struct{ name, path, shows, last string }{
		{"job", "", "The slowest function is risk", ".card:has(.charts)"},
		{"state", "/state?state=per-minute/windows-named", "revenue", "tbody tr:nth-child(7)"},
		{"peek", "/records?operator=risk", "has no country", ".blocks"},
	} {
		b.open(s.console(0) + "/jobs/shop" + p.path)
		b.shows(p.shows)
		path := filepath.Join(dir, "console-"+p.name+".png")
		b.do("photograph", path, p.last)
		require.NoError(t, shrink(path))
	}
}

// shrink rewrites a PNG with a palette of its 256 most frequent colours.
func shrink(path string) error {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	full, err := png.Decode(bytes.NewReader(raw))
	if err != nil {
		return err
	}
	pixels := map[color.Color]int{}
	for y := range full.Bounds().Dy() {
		for x := range full.Bounds().Dx() {
			pixels[full.At(x, y)]++
		}
	}
	colours := slices.SortedFunc(maps.Keys(pixels), func(a, b color.Color) int { return pixels[b] - pixels[a] })
	small := image.NewPaletted(full.Bounds(), colours[:min(len(colours), 256)])
	draw.Draw(small, small.Rect, full, image.Point{}, draw.Src)
	var out bytes.Buffer
	if err := (&png.Encoder{CompressionLevel: png.BestCompression}).Encode(&out, small); err != nil {
		return err
	}
	return os.WriteFile(path, out.Bytes(), 0o644)
}
