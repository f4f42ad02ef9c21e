package tlsfiles

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
)

func TestExpiries_FollowAChangeOfTheCA(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	old, next := tlstest.NewCAUntil(t, "old", now.Add(Notice-time.Hour)), tlstest.NewCA(t, "next")
	tlstest.WriteFile(t, filepath.Join(dir, "ca.crt"), old.PEM)
	old.Write(dir, "n1", tlstest.Leaf{Name: "n1", NotAfter: now.Add(time.Hour)})
	s, err := Open(set(dir, "n1.crt", "n1.key", "ca.crt"), nil, nil)
	require.NoError(t, err)
	announces := func(want ...string) {
		t.Helper()
		var got []string
		for _, e := range s.Expiries() {
			if e.Near(now) {
				said, _, _ := strings.Cut(e.Describe(now), " in ")
				got = append(got, said)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("announced: %q, want %q", got, want)
		}
	}
	announces("the certificate CN=n1", "the CA certificate CN=old")
	old.Write(dir, "n1", tlstest.Leaf{Name: "n1", NotAfter: now.Add(Notice + time.Hour)})
	tlstest.WriteFile(t, filepath.Join(dir, "ca.crt"), slices.Concat(old.PEM, next.PEM))
	announces("the CA certificate CN=old")
	next.Write(dir, "n1", tlstest.Leaf{Name: "n1"})
	announces()
}
