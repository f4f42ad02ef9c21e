package runner

import (
	"errors"

	"github.com/holdfast-io/holdfast/clients/go/source"
	"github.com/holdfast-io/holdfast/internal/engine/givensource"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
)

// newGiven returns the source of records that are part of a plan.
func newGiven(records *simplev1.Records) (givensource.Source, error) {
	var check checker
	n := int(records.GetCount())
	values, keys := check.column("values", records.GetValues(), n), check.column("keys", records.GetKeys(), n)
	check.numbers("timestamps", len(records.GetTimestamps()), n)
	switch {
	case check.err != nil:
		return nil, check.err
	case values.absent() && n > 0:
		return nil, errors.New("the records that the program sent for a source have no values")
	}
	g := make(givensource.Source, n)
	for i := range g {
		g[i] = source.Entry{Offset: int64(i), LeaderEpoch: -1, Key: keys.next(), Value: values.next()}
		if times := records.GetTimestamps(); len(times) > 0 {
			g[i].TimestampMillis = times[i]
		}
	}
	return g, nil
}
