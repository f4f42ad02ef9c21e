package bench

import (
	"os"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/await"
	"github.com/holdfast-io/holdfast/internal/require"
)

func TestSpread_OfRounds(t *testing.T) {
	got := spreadOf([]float64{5, 1, 9, 3})
	if want := (Spread{Rounds: 4, Median: 3, Min: 1, Max: 9}); got != want {
		t.Errorf("spread: %+v, want %+v", got, want)
	}
	if got := spreadOf(nil); got != (Spread{}) {
		t.Errorf("spread of nothing: %+v", got)
	}
	hundred := make([]float64, 100)
	for i := range hundred {
		hundred[i] = float64(i + 1)
	}
	for q, want := range map[float64]float64{0: 1, 0.5: 50, 0.99: 99, 1: 100} {
		if got := quantile(hundred, q); got != want {
			t.Errorf("quantile %v of 1 to 100 is %v, want %v", q, got, want)
		}
	}
}

func TestCPUTime_OfAProcess(t *testing.T) {
	for end := time.Now().Add(await.Patience()); ; {
		of, err := cpuOf(os.Getpid())
		require.NoError(t, err)
		if of > 0 && ownCPU() > 0 {
			break
		}
		if time.Now().After(end) {
			t.Fatal("the process has used no processor time")
		}
	}
}
