package holdfast

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/holdfast-io/holdfast/clients/go/kafka"
)

func wordsOnNodes() (*StreamExecutionEnvironment, *DataStream[string]) {
	env := GetExecutionEnvironment(WithAddresses("node.invalid:1"))
	source := kafka.NewSource("words", kafka.Properties{"bootstrap.servers": "kafka.invalid:9092", "ssl.ca.pem": "${file:ca.pem}"})
	return env, FromSource(env, "words", source.OnNodes(), SimpleStringSchema)
}

func TestOnNodes_RecordsAreTakenInAChainThatFollowsTheSource(t *testing.T) {
	env, words := wordsOnNodes()
	AssignTimestampsAndWatermarks(words.SetParallelism(3), ForMonotonousTimestamps[string]()).PrintTo(io.Discard)
	spec, err := env.job.Spec("job")
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, o := range spec.GetOperators()[:2] {
		got = append(got, fmt.Sprintln(o.GetUid(), o.GetParallelism(), o.GetNewChain(), o.GetWatermarks() != nil, o.GetSource().GetProperties()["ssl.ca.pem"]))
	}
	if want := "words 3 false true \nwords-records 3 true false \n"; strings.Join(got, "") != want {
		t.Errorf("the operators are %q, want %q", got, want)
	}
}

func TestOnNodes_WhatNeedsTheSourceInTheProgramIsRefused(t *testing.T) {
	same := MapFunc[string, string](func(v string) (string, error) { return v, nil })
	for said, build := range map[string]func(*StreamExecutionEnvironment, *DataStream[string]){
		"use KeyBy": func(_ *StreamExecutionEnvironment, words *DataStream[string]) {
			Map(KeyByCoPartitioned(words, strings.ToLower), "keyed", same)
		},
		"timestamp assigner": func(_ *StreamExecutionEnvironment, words *DataStream[string]) {
			AssignTimestampsAndWatermarks(Map(words, "same", same), ForMonotonousTimestamps[string]().WithTimestampAssigner(func(string, int64) int64 { return 0 }))
		},
	} {
		env, words := wordsOnNodes()
		build(env, words)
		if _, err := env.job.Spec("job"); err == nil || !strings.Contains(err.Error(), "runs on the nodes") || !strings.Contains(err.Error(), said) {
			t.Errorf("the error is %v, want one with %q", err, said)
		}
	}
}
