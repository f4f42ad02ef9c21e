package holdfast_test

import (
	"testing"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/holdfasttest"
	"github.com/holdfast-io/holdfast/clients/go/sink"
	"github.com/holdfast-io/holdfast/internal/require"
)

type toastedUser struct {
	Name  string                     `json:"name"`
	Notes holdfast.Optional[*string] `json:"notes,omitzero"`
}

func TestChangesAsTable_KeepsWhatAnUpdateLeavesOut(t *testing.T) {
	t.Run("struct", joinChanges[toastedUser])
	t.Run("pointer", joinChanges[*toastedUser])
	t.Run("embedded", joinChanges[struct{ toastedUser }])
	t.Run("map", joinChanges[map[string]any])
}

func joinChanges[T any](t *testing.T) {
	test := holdfasttest.New(t)
	orders, changes := holdfasttest.NewInput[string](test), holdfasttest.NewInput[holdfast.Change[T]](test)
	type tableRow = holdfast.TableRow[string, T]
	table := holdfast.ChangesAsTable(changes.Stream, "users", func(T) string { return "a" })
	passed := holdfast.Map(table, "same", holdfast.MapFunc[tableRow, tableRow](func(r tableRow) (tableRow, error) { return r, nil }))
	show := holdfast.LeftJoin(func(_ string, user *T) (string, error) {
		var r sink.Record
		err := holdfast.ToRow(user, &r)
		return string(r.Value), err
	})
	newest := holdfasttest.NewOutput(test, holdfast.TableJoin(holdfast.KeyBy(orders.Stream, first), table, "newest", show))
	asOf := holdfasttest.NewOutput(test, holdfast.TableJoinAsOf(holdfast.KeyBy(orders.Stream, first), passed, "as-of", show))
	for i, step := range []struct{ change, want string }{
		{`{"op":"c","after":{"name":"Ann","notes":"long"}}`, `{"name":"Ann","notes":"long"}`},
		{`{"op":"u","after":{"name":""}}`, `{"name":"","notes":"long"}`},
		{`{"op":"u","after":{"name":"Anna"}}`, `{"name":"Anna","notes":"long"}`},
		{`{"op":"u","after":{"name":"Anna","notes":null}}`, `{"name":"Anna","notes":null}`},
		{`{"op":"d","before":{"name":"Anna"}}`, `null`},
		{`{"op":"c","after":{"name":"Ada"}}`, `{"name":"Ada"}`},
	} {
		change, err := holdfast.FromRow[holdfast.Change[T]](holdfast.Record{Value: []byte(step.change)})
		require.NoError(t, err)
		at := int64(10 * (i + 1))
		changes.SendAt(at, change)
		orders.SendAt(at+1, "a")
		test.Watermark(at + 2)
		newest.Expect(step.want)
		asOf.Expect(step.want)
	}
}
