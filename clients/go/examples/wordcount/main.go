// Wordcount counts the words in text files. All occurrences of a word are sent to the same subtask, whichever file they came from:
//
//	HOLDFAST_PARALLELISM=4 go run ./clients/go/examples/wordcount README.md docs/*.md
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"unicode"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/file"
)

func main() {
	env := holdfast.GetExecutionEnvironment()
	build(env, os.Args[1:]).Print()
	if err := env.Execute(context.Background(), "wordcount"); err != nil {
		log.Print(err)
		os.Exit(holdfast.ExitCode(err))
	}
}

// Word is the value that the reading subtasks send to the counting subtasks.
type Word struct {
	Text string
	// Times is how often the word occurs in one line.
	Times int64
}

func build(env *holdfast.StreamExecutionEnvironment, paths []string) *holdfast.DataStream[string] {
	lines := holdfast.FromSource(env, "lines", file.NewSource(paths...), holdfast.SimpleStringSchema)
	words := holdfast.FlatMap(lines, "words", holdfast.FlatMapFunc[string, Word](split))
	keyed := holdfast.KeyBy(words, func(w Word) string { return w.Text })
	return holdfast.FlatMap(keyed, "counter", &Counter{})
}

func split(line string, out holdfast.Collector[Word]) error {
	times := map[string]int64{}
	for _, word := range strings.FieldsFunc(strings.ToLower(line), func(r rune) bool { return !unicode.IsLetter(r) }) {
		times[word]++
	}
	for word, n := range times {
		out.Collect(Word{word, n})
	}
	return nil
}

// Counter counts each word.
type Counter struct{ count *holdfast.ValueState[int64] }

// Open declares the state, which holds a separate count for each word.
func (c *Counter) Open(ctx holdfast.RuntimeContext) (err error) {
	c.count, err = holdfast.GetState(ctx, holdfast.ValueStateDescriptor[int64]{Name: "count"})
	return err
}

// FlatMap is called for each word of a line.
func (c *Counter) FlatMap(w Word, out holdfast.Collector[string]) error {
	n, err := c.count.Value()
	if err != nil {
		return err
	}
	out.Collect(fmt.Sprintf("(%s,%d)", w.Text, n+w.Times))
	return c.count.Update(n + w.Times)
}
