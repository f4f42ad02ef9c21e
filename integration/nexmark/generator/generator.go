// Package generator produces the benchmark's auction events in JSON. The same options always give the same events.
//
// Of every 50 events, one is a person, three are auctions and 46 are bids, as in Nexmark. Event time advances by one second
// with every 10,000 events.
package generator

import (
	"fmt"
	"iter"
	"math/rand/v2"
)

// Partitions is the number of partitions of a topic. Event i belongs into partition i % Partitions.
const Partitions = 4

// Kind says what an event is about.
type Kind int

// The kinds of events, with the numbers that they have in JSON.
const (
	Person Kind = iota
	Auction
	Bid
)

// Event has the fields of an event on which the results of queries depend.
type Event struct {
	Kind                   Kind
	Auction, Person, Price int64
	// Time is in milliseconds since 1970.
	Time int64
}

// Options select the events.
type Options struct {
	Events int64
	// Large adds the nested field "details", which brings each event to about 2 KB.
	Large bool
	// Even spreads bids evenly over the recent auctions and persons. Otherwise half of the bids go to one hot auction,
	// and three quarters come from one hot bidder.
	Even bool
}

const start = 1_700_000_000_000

// Events yields each event with its JSON text. The caller may keep the text.
func Events(o Options) iter.Seq2[Event, []byte] {
	return func(yield func(Event, []byte) bool) {
		// Details have their own random numbers, so that large events give the same results as small ones.
		events, details := dice{rand.New(rand.NewPCG(1, 2))}, newCatalog(dice{rand.New(rand.NewPCG(3, 4))})
		for i := range o.Events {
			event, text := events.event(i, o.Even)
			if o.Large {
				text = details.appendTo(text)
			}
			if !yield(event, append(text, '}')) {
				return
			}
		}
	}
}

// dice makes random choices.
type dice struct{ *rand.Rand }

// event returns event number i, and its text without the closing brace.
func (d dice) event(i int64, even bool) (Event, []byte) {
	e := Event{Time: start + i/10}
	newestPerson, newestAuction := i/50, i/50*3+2
	text := make([]byte, 0, 256)
	switch n := i % 50; {
	case n == 0:
		e.Kind, e.Person = Person, newestPerson
		return e, fmt.Appendf(text, `{"kind":0,"person":%d,"time":%d,"channel":"%s","url":"","extra":"%s"`, e.Person, e.Time, d.letters(12), d.letters(100))
	case n <= 3:
		e.Kind, e.Auction, e.Person, e.Price = Auction, newestAuction-3+n, d.recent(newestPerson, 1000), int64(d.IntN(10_000))
		return e, fmt.Appendf(text, `{"kind":1,"auction":%d,"person":%d,"price":%d,"time":%d,"channel":"%s","url":"","extra":"%s"`,
			e.Auction, e.Person, e.Price, e.Time, d.letters(20), d.letters(300))
	}
	e.Kind, e.Auction, e.Person = Bid, d.recent(newestAuction, 100), d.recent(newestPerson, 1000)
	if d.IntN(2) == 0 && !even {
		e.Auction = newestAuction / 100 * 100
	}
	if d.IntN(4) > 0 && !even {
		e.Person = newestPerson / 100 * 100
	}
	e.Price = int64(d.IntN(1_000_000))
	return e, fmt.Appendf(text, `{"kind":2,"auction":%d,"person":%d,"price":%d,"time":%d,"channel":"channel-%d","url":"https://shop.example/%s","extra":"%s"`,
		e.Auction, e.Person, e.Price, e.Time, d.IntN(10_000), d.letters(15), d.letters(50))
}

// recent returns one of the n numbers up to newest.
func (d dice) recent(newest, n int64) int64 { return newest - d.Int64N(min(newest+1, n)) }

func (d dice) letters(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte('a' + d.IntN(26))
	}
	return b
}

// catalog writes the details of large events. Their texts are made of a limited number of words, so they compress as real texts do.
type catalog struct {
	dice
	words [][]byte
}

func newCatalog(d dice) catalog {
	c := catalog{dice: d, words: make([][]byte, 1000)}
	for i := range c.words {
		c.words[i] = d.letters(4 + d.IntN(7))
	}
	return c
}

func (c catalog) word() []byte { return c.words[c.IntN(len(c.words))] }

// appendTo adds the field "details" to the text of an event, with as many items as fit into about 2 KB.
func (c catalog) appendTo(text []byte) []byte {
	text = append(make([]byte, 0, 2200), text...)
	text = fmt.Appendf(text, `,"details":{"seller":{"name":"%s %s","rating":%d.%d,"address":{"street":"%d %s street","city":"%s","zip":"%05d"}}`,
		c.word(), c.word(), c.IntN(5), c.IntN(10), 1+c.IntN(200), c.word(), c.word(), c.IntN(100_000))
	text = fmt.Appendf(text, `,"tags":["%s","%s","%s","%s","%s"],"items":[`, c.word(), c.word(), c.word(), c.word(), c.word())
	for comma := ""; len(text) < 1950; comma = "," {
		text = fmt.Appendf(text, `%s{"sku":"SKU-%08d","title":"%s %s %s %s %s","quantity":%d,"price":%d.%02d}`,
			comma, c.IntN(100_000_000), c.word(), c.word(), c.word(), c.word(), c.word(), 1+c.IntN(9), c.IntN(1000), c.IntN(100))
	}
	return append(text, "]}"...)
}
