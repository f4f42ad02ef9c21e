package savepoint_test

import (
	"context"
	"errors"
	"fmt"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/savepoint"
)

// This example converts totals from cents to euros, and copies everything else unchanged.
func Example() {
	inEuros := func(ctx context.Context, path, directory string) (string, error) {
		old, err := savepoint.Open(ctx, path)
		if err != nil {
			return "", err
		}
		defer old.Close()
		changed, err := old.Change(ctx, directory)
		if err != nil {
			return "", err
		}
		defer changed.Close()
		euros, err := savepoint.Write[string](changed, "counter", holdfast.ValueStateDescriptor[float64]{Name: "total"})
		if err != nil {
			return "", err
		}
		for e, err := range savepoint.Read[string](ctx, old, "counter", holdfast.ValueStateDescriptor[int64]{Name: "total"}) {
			if err := errors.Join(err, euros.Put(e.Key, float64(e.Value)/100)); err != nil {
				return "", err
			}
		}
		return changed.Commit() // the new directory, for holdfast run --from-savepoint
	}
	fmt.Println(inEuros(context.Background(), "file:///savepoints/savepoint-1", "file:///savepoints"))
}
