package output

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TestResolver_GivesOutWhatIsMeantForIt and nothing else of the node.
func TestResolver_GivesOutWhatIsMeantForIt(t *testing.T) {
	outside := t.TempDir()
	dir := filepath.Join(outside, "secrets")
	for name, content := range map[string]string{"outside": "o", "secrets/user": "alice\n", "secrets/sub/pass": "p\r\n", "secrets/large": strings.Repeat("x", maxSecretBytes+1)} {
		path := filepath.Join(outside, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	}
	require.NoError(t, os.Symlink("../outside", filepath.Join(dir, "link")))
	t.Setenv("HOLDFAST_SECRET_PASSWORD", "hunter2")
	t.Setenv("OTHER", "mine")
	r := resolver{directory: dir}
	for value, want := range map[string]string{
		"plain": "plain", "$" + "{other:x}": "$" + "{other:x}",
		"${env:HOLDFAST_SECRET_PASSWORD}":                                "hunter2",
		"user=${file:user} pass=${file:sub/pass}":                        "user=alice pass=p",
		"${file:" + dir + "/user}":                                       "alice",
		"${env:HOLDFAST_SECRET_PASSWORD}${env:HOLDFAST_SECRET_PASSWORD}": "hunter2hunter2",
	} {
		got, err := r.properties(map[string]string{"p": value})
		if err != nil || got["p"] != want {
			t.Errorf("%s: %q, %v; want %q", value, got["p"], err, want)
		}
	}
	for value, want := range map[string]string{
		"${env:OTHER}":                    "may not be used",
		"${env:HOLDFAST_SECRET_ABSENT}":   "HOLDFAST_SECRET_ABSENT is not set",
		"${file:../outside}":              "sink.secrets.directory",
		"${file:link}":                    "sink.secrets.directory",
		"${file:" + outside + "/outside}": "sink.secrets.directory",
		"${file:absent}":                  "no such file",
		"${file:large}":                   "more than 65536 bytes",
		"${file:sub}":                     "sink.secrets.directory",
	} {
		_, err := r.properties(map[string]string{"a": "${env:HOLDFAST_SECRET_PASSWORD}", "p": value})
		if err == nil || !strings.Contains(err.Error(), want) || !strings.Contains(err.Error(), "property p") {
			t.Errorf("%s: %v, want %q", value, err, want)
		}
		if err != nil && strings.Contains(err.Error(), "hunter2") {
			t.Errorf("a secret is in %v", err)
		}
	}
	if _, err := (resolver{}).properties(map[string]string{"p": "${file:user}"}); err == nil || !strings.Contains(err.Error(), "sink.secrets.directory is not set") {
		t.Errorf("without a directory: %v", err)
	}
}

func TestCheckSinkProperties(t *testing.T) {
	spec := func(guarantee holdfastv1.DeliveryGuarantee, props map[string]string) *holdfastv1.JobSpec {
		return &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{{Uid: "out", Sink: &holdfastv1.SinkSpec{DeliveryGuarantee: guarantee, Properties: props}}}}
	}
	good := map[string]string{"bootstrap.servers": "b:9092", "client.id": "${env:HOLDFAST_SECRET_P}"}
	if _, e := CheckProperties(spec(exactly, good), 3); e != nil {
		t.Errorf("%v: %v", good, e)
	}
	if _, e := CheckProperties(spec(atLeast, map[string]string{"queue.buffering.max.ms": "5"}), 3); e != nil {
		t.Errorf("a property that the client knows: %v", e)
	}
	for name, bad := range map[string]map[string]string{
		"no brokers":     {},
		"unknown name":   {"bootstrap.servers": "b:9092", "no.such.property": "1"},
		"other variable": {"bootstrap.servers": "${env:PATH}"},
	} {
		_, e := CheckProperties(spec(exactly, bad), 3)
		if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_INVALID_JOB_SPEC || !strings.Contains(e.GetMessage(), `sink "out"`) {
			t.Errorf("%s: %v", name, e)
		}
	}
}

// TestCheckSinkProperties_AllAtOnce: what is wrong with several sinks is one error; what has no effect is a warning for each
// sink, and not in the specification.
func TestCheckSinkProperties_AllAtOnce(t *testing.T) {
	sinkOf := func(uid string, properties map[string]string) *holdfastv1.Operator {
		properties["bootstrap.servers"] = "b:9092"
		return &holdfastv1.Operator{Uid: uid, Sink: &holdfastv1.SinkSpec{DeliveryGuarantee: exactly, Properties: properties}}
	}
	spec := &holdfastv1.JobSpec{Operators: []*holdfastv1.Operator{
		sinkOf("a", map[string]string{"linger.ms": "5", "retries": "3"}), sinkOf("b", map[string]string{"partitioner": "murmur2"}),
	}}
	warnings, e := CheckProperties(spec, 3)
	if e != nil || len(warnings) != 1 || !strings.HasPrefix(warnings[0], `sink "a": linger.ms, retries: without effect`) || len(spec.Operators[0].Sink.Properties) != 1 {
		t.Errorf("warnings %q, %v, %v", warnings, e, spec)
	}
	spec.Operators[0].Sink.Properties["acks"] = "1"
	_, e = CheckProperties(spec, 2)
	if m := e.GetMessage(); !strings.Contains(m, `sink "a": acks = "1"`) || !strings.Contains(m, `; sink "b": partitioner needs cluster version 3`) {
		t.Errorf("the error is %v", e)
	}
}

// TestShared_OpensOnceAndClosesWithTheLast among users who come and go at once.
func TestShared_OpensOnceAndClosesWithTheLast(t *testing.T) {
	type thing struct{ open bool }
	var mu sync.Mutex
	opened, closed := 0, 0
	s := newShared(func(x *thing) {
		mu.Lock()
		defer mu.Unlock()
		x.open = false
		closed++
	})
	var wg sync.WaitGroup
	for range 8 {
		wg.Go(func() {
			for range 200 {
				x, release, err := s.get("k", func() (*thing, error) {
					mu.Lock()
					defer mu.Unlock()
					opened++
					return &thing{open: true}, nil
				})
				if err != nil {
					t.Error(err)
					return
				}
				mu.Lock()
				if !x.open {
					t.Error("it was closed under a user")
				}
				mu.Unlock()
				release()
				release() // does no harm
			}
		})
	}
	wg.Wait()
	if opened != closed || opened == 0 || len(s.open) != 0 {
		t.Errorf("opened %d times, closed %d times, %d left", opened, closed, len(s.open))
	}
	away := errors.New("away")
	if _, _, err := s.get("k", func() (*thing, error) { return nil, away }); !errors.Is(err, away) {
		t.Errorf("got %v", err)
	}
	if _, release, err := s.get("k", func() (*thing, error) { return &thing{open: true}, nil }); err != nil {
		t.Errorf("behind one that failed: %v", err)
	} else {
		release()
	}
}
