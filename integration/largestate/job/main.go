// Command job is Holdfast's program in the benchmark of large state. ../README.md describes what it does and prints.
//
// Usage: job KEYS CHECKPOINT-DIRECTORY CONTROL-DIRECTORY
package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/keyedstate"
)

const (
	valueBytes, keyGroups, parallelism = 1000, 120, 4
	// slowRate is the number of records a second while the file "slow" exists.
	slowRate = 2000
)

var (
	processed atomic.Int64
	slow      atomic.Bool
)

func keyOf(n int64) string { return strconv.FormatInt(1e9+n, 10) }

// fillOrder returns the keys in the order in which each subtask stores them, with the subtasks taking turns.
func fillOrder(keys int64) (order []int32) {
	groups := make([][]int32, keyGroups)
	for n := range keys {
		g := keyedstate.KeyGroup([]byte(keyOf(n)), keyGroups)
		groups[g] = append(groups[g], int32(n))
	}
	var subtasks [][]int32
	for own := range slices.Chunk(groups, keyGroups/parallelism) {
		subtasks = append(subtasks, slices.Concat(own...))
	}
	for i := 0; len(order) < int(keys); i++ {
		for _, own := range subtasks {
			if i < len(own) {
				order = append(order, own[i])
			}
		}
	}
	return order
}

// updater gets the number of a key to update, or its complement for a key to create.
type updater struct {
	state   *holdfast.ValueState[[]byte]
	started bool
}

func (u *updater) Open(ctx holdfast.RuntimeContext) (err error) {
	u.state, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[[]byte]{Name: "value"})
	return err
}

func (u *updater) FlatMap(n int64, _ holdfast.Collector[string]) error {
	if n >= 0 {
		old, err := u.state.Value()
		if err != nil {
			return err
		}
		if len(old) != valueBytes || int64(binary.BigEndian.Uint64(old)) != n {
			report("WRONG", n)
		}
		if !u.started {
			u.started = true
			report("FIRST", 0)
		}
	}
	value := make([]byte, valueBytes)
	binary.BigEndian.PutUint64(value, uint64(max(n, ^n)))
	for at := 8; at < valueBytes/2; at += 8 {
		binary.BigEndian.PutUint64(value[at:], rand.Uint64())
	}
	processed.Add(1)
	return u.state.Update(value)
}

func report(kind string, n int64) { fmt.Println(kind, time.Now().UnixMilli(), n) }

func watch(control string) {
	for range time.Tick(20 * time.Millisecond) {
		if n := processed.Swap(0); n > 0 {
			report("DONE", n)
		}
		_, err := os.Stat(filepath.Join(control, "slow"))
		slow.Store(err == nil)
	}
}

func main() {
	if len(os.Args) != 4 {
		log.Fatal("usage: job KEYS CHECKPOINT-DIRECTORY CONTROL-DIRECTORY")
	}
	keys, err := strconv.ParseInt(os.Args[1], 10, 32)
	if err != nil {
		log.Fatal(err)
	}
	go watch(os.Args[3])
	env := holdfast.GetExecutionEnvironment()
	env.SetParallelism(parallelism)
	env.SetMaxParallelism(keyGroups)
	env.EnableCheckpointing(10 * time.Second)
	env.SetCheckpointStorage(os.Args[2])
	env.SetStateBackend(holdfast.RocksDBStateBackend{})
	order, pace := sync.OnceValue(func() []int32 { return fillOrder(keys) }), time.Tick(20*time.Second/slowRate)
	numbers := holdfast.FromSource(env, "source", datagen.NewSource(datagen.Options{}), func(r holdfast.Record) (int64, error) {
		if r.Offset < keys {
			return ^int64(order()[r.Offset]), nil
		}
		if r.Offset%20 == 0 && slow.Load() {
			<-pace
		}
		return rand.Int64N(keys), nil
	}).SetParallelism(1)
	holdfast.FlatMap(holdfast.KeyBy(numbers, func(n int64) string { return keyOf(max(n, ^n)) }), "updater", &updater{}).Print()
	log.Fatal(env.Execute(context.Background(), "large"))
}
