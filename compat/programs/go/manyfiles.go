package main

import (
	"context"
	"flag"
	"fmt"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
)

// runManyFiles sums the numbers from 0 to 1,999 by their last three digits, in a chain with two keyed operators. Its keys rise within one
// key group, so rocksdb has no reason to merge tables, and each checkpoint adds a file.
func runManyFiles(ctx context.Context, args []string) error {
	set := flag.NewFlagSet("manyfiles", flag.ContinueOnError)
	rate := set.Float64("rate", 0, "numbers a second; 0: as fast as can be")
	if err := set.Parse(args); err != nil {
		return err
	}
	env := holdfast.GetExecutionEnvironment()
	env.SetMaxParallelism(1)
	env.SetExternalizedCheckpointRetention(holdfast.RetainOnCancellation)
	env.SetDataInlineThreshold(1)
	source := datagen.NewSource(datagen.Options{Splits: 1, Records: 2000, RecordsPerSecond: *rate, Keys: 1})
	keyed := byKey(holdfast.FromSource(env, "numbers", source, func(r holdfast.Record) (event, error) {
		n, err := parseNumber(r)
		return event{fmt.Sprintf("key-%03d", n.N%1000), n.N}, err
	}))
	sums := holdfast.Reduce(keyed, "sums", holdfast.ReduceFunc[event](func(a, b event) (event, error) { return event{a.Key, a.Amount + b.Amount}, nil }))
	show(sums, "sums", func(e event) string { return fmt.Sprint(e.Key, " ", e.Amount) })
	holdfast.FlatMap(keyed, "first", &firstKey{}).Print()
	return env.Execute(ctx, "manyfiles")
}

// firstKey writes its state for the first number only, and prints that state when the key comes again.
type firstKey struct{ mark *holdfast.ValueState[string] }

func (f *firstKey) Open(ctx holdfast.RuntimeContext) (err error) {
	f.mark, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[string]{Name: "mark"})
	return err
}

func (f *firstKey) FlatMap(e event, out holdfast.Collector[string]) error {
	switch e.Amount {
	case 0:
		return f.mark.Update("kept")
	case 1000:
		mark, err := f.mark.Value()
		out.Collect("key-first " + mark)
		return err
	}
	return nil
}
