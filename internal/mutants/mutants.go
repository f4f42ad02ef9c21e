// Package mutants makes a decoder's fuzz test do a short search in every ordinary test run. Go's own engine needs an instrumented
// build and is not repeatable. Without -fuzz, this package therefore follows each seed with pseudo-random mutations of that seed.
// The mutations are the same in every run.
package mutants

import (
	"flag"
	"hash/crc32"
	"math/rand/v2"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"testing"

	"github.com/holdfast-io/holdfast/internal/testseed"
)

var factor = flag.Int("mutants", 1, "try this many times the usual number of mutants of each seed")

// The heap limit and the total memory limit of a small node.
const heapLimit, memoryCap = 256 << 20, 512 << 20

// `tokens` are bytes that decoders treat specially: extreme lengths, the syntax of text, and invalid UTF-8.
var tokens = []string{
	"\x00", "\x01", "\x7f", "\x80", "\xff", "\xff\xff\xff\x7f", "\xff\xff\xff\x07", "\xfe\xff\xff\xff\xff\xff\xff\xff\xff\x01",
	`"`, `\`, ",", ":", "\n", "\r", " ", "[", "]", "{", "}", "-", ".", "%", "=", "/", "null", `""`, "[]", "{}", "1e999", "99999999999999999999", `\ud800`,
}

// Fuzz runs `check` as a fuzz target on the given seeds, and on about `count` mutations of those seeds. The test fails if an input
// makes the process use more memory than a small node has.
func Fuzz(f *testing.F, seeds [][]byte, count int, check func(t *testing.T, data []byte)) {
	for _, seed := range seeds {
		f.Add(seed)
	}
	each := *factor * count / len(seeds)
	if flag.Lookup("test.fuzz").Value.String() != "" {
		each = 0
	}
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(heapLimit))
	debug.FreeOSMemory()
	f.Fuzz(func(t *testing.T, seed []byte) {
		random := rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE(seed)), testseed.First()-1))
		try(t, seed, check)
		for i := 0; i < each && !t.Failed(); i++ {
			try(t, mutate(random, seed, seeds[random.IntN(len(seeds))]), check)
		}
	})
}

func try(t *testing.T, data []byte, check func(t *testing.T, data []byte)) {
	returned := false
	defer func() {
		if t.Failed() || !returned {
			t.Logf("the input was %q", data)
		}
	}()
	check(t, slices.Clone(data))
	returned = true
	memory := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(memory)
	if used := memory[0].Value.Uint64() - memory[1].Value.Uint64(); used > memoryCap {
		t.Errorf("the process has grown to %d MiB, expected at most %d", used>>20, memoryCap>>20)
	}
}

// mutate returns a copy of a seed with up to three changes, some of which take bytes from another seed.
func mutate(random *rand.Rand, seed, other []byte) []byte {
	data := slices.Clone(seed)
	span := func(b []byte) (from, to int) {
		from = random.IntN(len(b) + 1)
		return from, min(from+random.IntN(2<<random.IntN(5)), len(b))
	}
	for range 1 + random.IntN(3) {
		from, to := span(data)
		switch token := []byte(tokens[random.IntN(len(tokens))]); random.IntN(7) {
		case 0:
			data = slices.Delete(data, from, to)
		case 1:
			data = slices.Replace(data, from, to, token...)
		case 2:
			copy(data[from:], token)
		case 3:
			start, end := span(other)
			data = slices.Replace(data, from, to, other[start:end]...)
		case 4:
			data = slices.Insert(data, from, slices.Repeat(data[from:to], 1<<random.IntN(9))...)
		default:
			if from < len(data) {
				data[from] ^= 1 << random.IntN(8)
			}
		}
	}
	return data
}
