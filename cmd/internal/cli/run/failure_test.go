package run

import (
	"testing"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestRepeatedFailure_NeedsABoundedJobAndTheSamePlace(t *testing.T) {
	failure := func(ms int64, offset string, class holdfastv1.ExceptionClass) *holdfastv1.ExceptionRecord {
		return &holdfastv1.ExceptionRecord{TimeMs: ms, ExceptionClass: class, Error: &holdfastv1.Error{Metadata: map[string]string{"offset": offset}}}
	}
	const user, external = holdfastv1.ExceptionClass_EXCEPTION_CLASS_USER, holdfastv1.ExceptionClass_EXCEPTION_CLASS_EXTERNAL
	for name, c := range map[string]struct {
		connector string
		earlier   *holdfastv1.ExceptionRecord
		ends      bool
	}{
		"the same record":   {"filesystem", failure(20, "7", user), true},
		"an endless topic":  {"kafka", failure(20, "7", user), false},
		"another record":    {"filesystem", failure(20, "6", user), false},
		"in an earlier run": {"filesystem", failure(5, "7", user), false},
		"an outage":         {"filesystem", failure(20, "7", external), false},
	} {
		job := &holdfastv1.JobDescription{
			Spec:       &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Source: &holdfastv1.SourceSpec{Connector: c.connector}}, {}}},
			Exceptions: []*holdfastv1.ExceptionRecord{c.earlier, failure(30, "7", user)},
		}
		if ends := repeatedFailure(job, time.UnixMilli(10)) != nil; ends != c.ends {
			t.Errorf("%s: the run ends: %t, want %t", name, ends, c.ends)
		}
	}
}

func TestOwnFrames_InEachLanguage(t *testing.T) {
	for _, c := range []struct{ before, client, own string }{
		{"Traceback (most recent call last):\n", "  File \"/venv/holdfast/engine/chain/calls.py\", line 9, in map_\n    emit(call(value))\n         ^^^^\n",
			"  File \"/shop/job.py\", line 3, in parse\n    return 1 / n\nZeroDivisionError: division by zero"},
		{"java.lang.ArithmeticException: / by zero\n", "\tat io.holdfast.runtime.Stage.collect(Stage.java:80)\n\tat io.holdfast.DataStream.lambda$map$0(DataStream.java:39)\n",
			"\tat shop.Job.parse(Job.java:3)"},
		{"RangeError: no price\n", "    at Tap.put (file:///shop/node_modules/holdfast/dist/graph.js:70:9)\n    at process.x (node:internal/process:95:5)\n",
			"    at parse (file:///shop/job.js:3:9)"},
		{"", "goroutine 9 [running]:\nruntime/debug.Stack()\n\t/go/stack.go:26\npanic({0x1})\n\t/go/panic.go:7\ngithub.com/holdfast-io/holdfast/clients/go.Map[...].func1()\n\t/x.go:1\n",
			"main.parse()\n\t/shop/main.go:3"},
	} {
		if got := ownFrames(c.before + c.client + c.own); got != c.before+c.own {
			t.Errorf("got\n%s\nwant\n%s", got, c.before+c.own)
		}
	}
}
