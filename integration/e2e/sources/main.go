// Command sources counts each id that it reads, from watched CSV files or from a source with a cursor. Its test kills it.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/filesystem"
	"github.com/holdfast-io/holdfast/clients/go/format"
)

// The input has parts, which are files or splits, of so many rows each.
const parts, rowsOfPart = 6, 4000

type row struct {
	ID string `json:"id"`
	// Padding keeps the buffers between subtasks from taking a whole file at once.
	Padding string `json:"padding"`
}

func rowOf(part string, i int) row { return row{fmt.Sprint(part, "-", i), strings.Repeat("x", 1000)} }

// pages has pages of another length and order each time, so a cut inside one would lose or repeat rows.
var pages = holdfast.CursorSource[row]{
	DiscoveryInterval: time.Hour,
	Splits: func(context.Context) (names []string, _ error) {
		for part := range parts {
			names = append(names, strconv.Itoa(part))
		}
		return names, nil
	},
	Read: func(_ context.Context, part, cursor string, _ int) (page holdfast.Page[row], _ error) {
		from, _ := strconv.Atoi(cursor) // 0 at the beginning
		to := min(from+1+rand.N(100), rowsOfPart)
		for _, i := range rand.Perm(to - from) {
			page.Values = append(page.Values, rowOf(part, from+i))
		}
		page.Cursor, page.End = strconv.Itoa(to), to == rowsOfPart
		return page, nil
	},
}

func main() {
	files, parallelism := flag.String("files", "", "the directory to watch, in place of the source with a cursor"), flag.Int("parallelism", 1, "of the job")
	flag.Parse()
	env := holdfast.GetExecutionEnvironment()
	env.EnableCheckpointing(100 * time.Millisecond)
	env.SetParallelism(*parallelism)
	var rows *holdfast.DataStream[row]
	if *files != "" {
		rows = holdfast.FromSource(env, "rows", filesystem.NewSource(*files, format.CSV()).Watch(100*time.Millisecond), holdfast.FromRow[row])
	} else {
		rows = holdfast.FromCursorSource(env, "rows", pages)
	}
	pace := time.Tick(5 * time.Millisecond)
	holdfast.FlatMapWithState(holdfast.KeyBy(rows, func(r row) string { return r.ID }), "count", func(r row, n *int64, _ holdfast.Collector[string]) error {
		*n++
		if strings.HasSuffix(r.ID, "0") {
			<-pace
		}
		return nil
	}).Print()
	log.Fatal(env.Execute(context.Background(), "sources"))
}
