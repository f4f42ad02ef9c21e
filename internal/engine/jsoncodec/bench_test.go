package jsoncodec

import (
	"encoding/json"
	"testing"

	goccy "github.com/goccy/go-json"

	"github.com/holdfast-io/holdfast/internal/require"
)

// bid is a flat event of the benchmark of auctions.
type bid struct {
	Kind    int    `json:"kind"`
	Auction int64  `json:"auction"`
	Person  int64  `json:"person"`
	Price   int64  `json:"price"`
	Time    int64  `json:"time"`
	Channel string `json:"channel"`
	URL     string `json:"url"`
	Extra   string `json:"extra"`
}

// BenchmarkBid compares the code for flat structs with the libraries that would otherwise do its work.
func BenchmarkBid(b *testing.B) {
	value := bid{
		2, 1_024_300, 17_001, 73_134_520, 1_767_225_600_123, "channel-7568",
		"https://www.nexmark.com/rswp/bsu/_gzj/item.htm?query=1", "tjegpemlelrhcglaovelrtxwcwcintpbwbhwemkngirkduwbqfbwmnrtegvmrittz",
	}
	text, err := json.Marshal(value)
	require.NoError(b, err)
	var buffer appender
	stream := goccy.NewEncoder(&buffer)
	for _, c := range []struct {
		name string
		run  func() error
	}{
		{"decode/jsoncodec", func() (err error) { value, err = Decode[bid](text); return err }},
		{"decode/goccy", func() error { return goccy.UnmarshalOf(text, &value) }},
		{"decode/standard", func() error { return json.Unmarshal(text, &value) }},
		{"encode/jsoncodec", func() (err error) { buffer, err = Append(buffer[:0], value); return err }},
		{"encode/goccy", func() error { buffer = buffer[:0]; return stream.Encode(&value) }},
		{"encode/standard", func() (err error) { buffer, err = json.Marshal(&value); return err }},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				if err := c.run(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
