package filesource

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/require"
)

// An ambiguity has a file that only a convention can read, and one that shows the unusual notation.
type ambiguity struct{ format, columns, ambiguous, showing, want, setting string }

var ambiguities = []ambiguity{
	{"csv", "v DOUBLE", "id\tv\n1\t1.250\n", "id\tv\n2\t12,5\n", `{"v":1250.0}`, "decimal-separator"},
	{"csv", "v DATE", "v\n03.04.2026\n", "v\n03.25.2026\n", `{"v":"2026-03-04"}`, "date-order"},
	{"json", "v DATE", `{"v":"03.04.2026"}`, `{"v":"03.25.2026"}`, `{"v":"2026-03-04"}`, "date-order"},
	{"csv", "id INT, t INT", "id,T\n1,7\n", "id,t,T\n2,3,4\n", `{"id":1}`, `declare "T"`},
	{"json", "id INT, t INT", `{"id":1,"T":7}`, `{"id":2,"t":3,"T":4}`, `{"id":1}`, `declare "T"`},
}

// runAll runs two subtasks from the same state, and returns their rows and their errors.
func (r *rig) runAll(c ambiguity) (all string, errs error) {
	splits, from := r.options.Splits, r.options.State
	var state [][]byte
	for half := range slices.Chunk(splits, len(splits)/2) {
		r.options.Splits, r.options.State = half, from
		got, err := r.run(r.source("", "format", c.format, "columns", c.columns))
		all, errs, state = all+got, errors.Join(errs, err), append(state, r.options.State...)
	}
	r.options.Splits, r.options.State = splits, state
	return all, errs
}

// nameIn returns a name with a prefix for a file of the first or the second subtask.
func (r *rig) nameIn(subtask int, prefix string) string {
	for i := 0; ; i++ {
		if name := fmt.Sprint(prefix, i); int(hash("file://"+r.dir+"/"+name)%16/8) == subtask {
			return name
		}
	}
}

func eachAmbiguity(t *testing.T, test func(r *rig, c ambiguity, ambiguous, showing string)) {
	for _, c := range ambiguities {
		for subtask := range 2 {
			t.Run(fmt.Sprint(c.format, " ", c.columns, " ", subtask), func(t *testing.T) {
				r := newRig(t)
				test(r, c, r.nameIn(0, "a"), r.nameIn(subtask, "b"))
			})
		}
	}
}

func TestConventions_AnotherFileDecides(t *testing.T) {
	eachAmbiguity(t, func(r *rig, c ambiguity, ambiguous, showing string) {
		r.write(ambiguous, c.ambiguous)
		r.write(showing, c.showing)
		if got, err := r.runAll(c); !strings.HasPrefix(got, c.want) || strings.Count(got, "{") != 2 || err != nil {
			r.t.Errorf("got %s and %v, want two rows, beginning with %s", got, err, c.want)
		}
	})
}

func TestConventions_OutliveTheirFile(t *testing.T) {
	eachAmbiguity(t, func(r *rig, c ambiguity, ambiguous, showing string) {
		r.write(showing, c.showing)
		_, before := r.runAll(c)
		r.remove(showing)
		r.write(ambiguous, c.ambiguous)
		if got, err := r.runAll(c); got != c.want || errors.Join(before, err) != nil {
			r.t.Errorf("got %s and %v, want %s", got, errors.Join(before, err), c.want)
		}
	})
}

func TestConventions_AContradictionStopsTheSource(t *testing.T) {
	eachAmbiguity(t, func(r *rig, c ambiguity, ambiguous, showing string) {
		r.write(ambiguous, c.ambiguous)
		if got, err := r.runAll(c); got == c.want || err != nil {
			r.t.Errorf("got %s and %v, want the usual reading", got, err)
		}
		r.remove(ambiguous)
		r.write(showing, c.showing)
		if got, err := r.runAll(c); got != "" || !errors.As(err, new(*source.UnreadableError)) || !strings.Contains(err.Error(), c.setting) {
			r.t.Errorf("got %s and %v, want an error that names %s", got, err, c.setting)
		}
	})
}

func TestConventions_AContradictionLateInAFileStopsTheSource(t *testing.T) {
	r := newRig(t)
	r.write("a", "id\tv\n"+strings.Repeat("1\t1.250\n", 30_000)+"2\t12,5\n")
	if got, err := r.readAll(r.source("", "format", "csv", "columns", "v DOUBLE")); strings.Contains(got, "12.5") || !strings.Contains(fmt.Sprint(err), "decimal-separator") {
		t.Errorf("got %v, want an error that names decimal-separator", err)
	}
	if _, err := r.readAll(r.source("", "format", "csv", "columns", "v DOUBLE", "decimal-separator", ",")); err != nil {
		t.Errorf("got %v with the property", err)
	}
}

func TestConventions_NotationsMayMixWithoutAmbiguousValues(t *testing.T) {
	r := newRig(t)
	r.write("a", "id;v\n1;12,5\n")
	r.write("b", "id,v\n1,0.125\n")
	if got, err := r.readAll(r.source("", "format", "csv", "columns", "v DOUBLE")); got != `{"v":12.5} {"v":0.125}` || err != nil {
		t.Errorf("got %s and %v", got, err)
	}
}

func TestConventions_AProgramDoesNotGetAnotherField(t *testing.T) {
	r := newRig(t)
	r.write("a", `{"_id":"1","Name":"a"}`+"\n"+`{"id":"2","_id":"3"}`)
	spec := r.spec("", "format", "json")
	spec.RowType = "id STRING, name STRING"
	s, err := newSource(spec, r.env)
	require.NoError(t, err)
	if got, err := r.readAll(s); got != `{"name":"a"} {"id":"2","_id":"3"}` || err != nil {
		t.Errorf("got %s and %v", got, err)
	}
}
