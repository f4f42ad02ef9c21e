package expr_test

import (
	"fmt"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/internal/mutants"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/sql/expr"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

func isStatistic(name string) bool {
	return strings.HasPrefix(name, "var") || strings.HasPrefix(name, "stddev")
}

// nearlyEqual allows for PostgreSQL's rounding of the variance of two floats, and for the underflow of their squares.
func nearlyEqual(got float64, printed string) bool {
	want, err := strconv.ParseFloat(printed, 64)
	return err == nil && math.Abs(got-want) <= want*1e-12+1e-150
}

// checkVarianceLimits compares numerics whose squares exceed the limits of a numeric.
func (d *database) checkVarianceLimits(t *testing.T) {
	for _, texts := range []string{"1e70000,3.5,-7", "1e-9000,1,2", "1e-16383,0", "1e-499,0", "1e-501,0", "9e131071,9e131071", "9e131071,-9e131071"} {
		for _, name := range []string{"var_pop", "var_samp", "stddev_pop", "stddev_samp"} {
			accumulator := newAccumulator(t, name, numeric)
			for text := range strings.SplitSeq(texts, ",") {
				v, err := value.ParseNumeric(text)
				require.NoError(t, err)
				accumulator.Add(v, 1)
			}
			want := d.ask(t, fmt.Sprintf("SELECT %s(v) FROM unnest('{%s}'::numeric[]) v", name, texts))[0]
			got, err := accumulator.Result()
			if codeOf(err) != want.code || err == nil && !slices.Equal(want.rows, []string{d.print(typeOf(numeric), got)}) {
				t.Errorf("differs from PostgreSQL: %s of %s: got %.40s %v, want %.40q %s", name, texts, d.print(typeOf(numeric), got), err, want.rows, want.code)
			}
		}
	}
}

func TestFloatVariance_IsRoundedOnce(t *testing.T) {
	random := rand.New(rand.NewPCG(*seed, 0))
	for range 300 {
		values := make([]float64, 2+random.IntN(6))
		base := random.IntN(1800) - 1100
		offset := math.Ldexp(random.NormFloat64(), base+random.IntN(90))
		for i := range values {
			values[i] = offset + math.Ldexp(random.NormFloat64(), base+random.IntN(40))
		}
		for suffix, divisor := range map[string]int{"_pop": len(values), "_samp": len(values) - 1} {
			exact := new(big.Rat).Quo(squaredDeviations(values), big.NewRat(int64(divisor), 1))
			precise := new(big.Float).SetPrec(2000).SetRat(exact)
			checkNearest(t, "var"+suffix, values, precise)
			checkNearest(t, "stddev"+suffix, values, precise.Sqrt(precise))
		}
	}
}

func squaredDeviations(values []float64) *big.Rat {
	var mean, total, part big.Rat
	for _, f := range values {
		mean.Add(&mean, part.SetFloat64(f))
	}
	mean.Quo(&mean, big.NewRat(int64(len(values)), 1))
	for _, f := range values {
		part.Sub(part.SetFloat64(f), &mean)
		total.Add(&total, part.Mul(&part, &part))
	}
	return &total
}

func checkNearest(t *testing.T, name string, values []float64, precise *big.Float) {
	accumulator := newAccumulator(t, name, float8)
	for _, f := range values {
		accumulator.Add(value.Float(f), 1)
	}
	want, _ := precise.Float64()
	if got, err := accumulator.Result(); (err != nil) != math.IsInf(want, 0) || err == nil && got.Float() != want {
		t.Fatalf("%s of %v: got %v (%v), want %v", name, values, got.Float(), err, want)
	}
}

var storedAccumulators = []struct {
	name    string
	kind    planv1.Kind
	samples string
}{
	{"stddev", bigint, "7 -9223372036854775808"},
	{"stddev", numeric, "1.50 -1e30 Infinity"},
	{"stddev", float8, "0.1 -1e300 0 NaN"},
	{"bit_xor", bigint, "5 -3 9223372036854775807"},
}

// accumulatorStates returns the state of each stored accumulator after each of its samples.
func accumulatorStates(t testing.TB) (lines []string, states [][]byte) {
	for _, stored := range storedAccumulators {
		accumulator := newAccumulator(t, stored.name, stored.kind)
		for sample := range strings.FieldsSeq(stored.samples) {
			v, err := value.Parse(newSession(t, nil), typeOf(stored.kind), sample)
			require.NoError(t, err)
			accumulator.Add(v, 3)
			state := accumulator.Append(nil)
			states = append(states, state)
			lines = append(lines, fmt.Sprintf("%s %s %s %x", stored.name, value.KindName(stored.kind), sample, state))
		}
	}
	return lines, states
}

func TestAccumulators_StayAsStored(t *testing.T) {
	lines, _ := accumulatorStates(t)
	expr.CheckGolden(t, "testdata/accumulators.txt", lines)
}

func FuzzAccumulators(f *testing.F) {
	_, states := accumulatorStates(f)
	mutants.Fuzz(f, states, 2000, func(t *testing.T, data []byte) {
		for _, stored := range storedAccumulators {
			if accumulator := newAccumulator(t, stored.name, stored.kind); accumulator.Merge(data) == nil {
				_, _ = accumulator.Result()
			}
		}
	})
}
