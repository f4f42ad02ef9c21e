package rows

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"
)

func TestDigits_AgreeWithStrconv(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200_000 {
		n, scale := int64(r.Uint64())>>r.IntN(64), 1+r.IntN(18)
		if got, want := AppendDecimal(nil, n, scale), appendDigits(nil, strconv.AppendInt(nil, n, 10), scale); string(got) != string(want) {
			t.Fatalf("expected %s, got %s", want, got)
		}
	}
}

func TestClock_AgreesWithFormat(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 2))
	for second := range uint32(secondsPerDay) {
		nanos := r.Uint32N(1e9)
		nanos -= nanos % uint32(steps[r.IntN(len(steps))])
		want := time.Unix(int64(second), int64(nanos)).UTC().Format("15:04:05.000000000")
		for range 3 {
			want = strings.TrimSuffix(want, "000")
		}
		want = strings.TrimSuffix(want, ".") + `Z"`
		if got := appendClock(nil, second, nanos, Instant); string(got) != want {
			t.Fatalf("expected %s, got %s", want, got)
		}
	}
}
