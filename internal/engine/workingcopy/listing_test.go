package workingcopy

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// listed returns a table that has missed enough keys to ask for a page. The host has a value for every key that it is asked for.
func listed(t *testing.T, page *holdfastv1.ListedKeys) *Table {
	s := New(Options{MaxBytes: 1 << 20})
	for i := range missesPerPage {
		s.Table(1).Entry(0, fmt.Append(nil, i)).NoteMiss()
		for r := s.NextRequest(1, 100); r != nil; r = s.NextRequest(1, 100) {
			answer := []*holdfastv1.ValueSection{{StateId: 1, Found: []byte{1}, ValueLengths: []uint32{0}}, {StateId: 1, Section: 1, Listed: page}}
			require.NoError(t, r.Fill(&holdfastv1.Values{Sections: answer[:len(r.Sections())], Last: true}))
		}
	}
	return s.Table(1)
}

func TestTable_ListedAsksForNoKeyUntilAnEviction(t *testing.T) {
	table := listed(t, &holdfastv1.ListedKeys{Lengths: []uint32{3}, Keys: []byte("old")})
	if _, found := table.Entry(0, []byte("old")).Value(); !found || table.Entry(0, []byte("new")).Loading() {
		t.Fatal("a key needs a Get, although the host has listed all that it has")
	}
	table.store.SetMaxBytes(0)
	table.store.Evict()
	if !table.Entry(0, []byte("old")).Loading() {
		t.Error("an evicted value counts as absent")
	}
}

func TestTable_PartlyListedAsksForNewKeys(t *testing.T) {
	for name, page := range map[string]*holdfastv1.ListedKeys{"an older host": nil, "more pages": {Next: []byte("next")}, "no room": {ValueBytes: 1 << 20}} {
		if !listed(t, page).Entry(0, []byte("new")).Loading() {
			t.Errorf("%s: a new key counts as absent", name)
		}
	}
}
