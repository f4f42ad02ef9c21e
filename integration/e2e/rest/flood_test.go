//go:build full

package rest

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/tlstest"
	simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

const (
	// concurrent is the number of requests in a flood.
	concurrent = 50
	// smallNode is the memory limit of the nodes in these tests.
	smallNode = 300 << 20
)

// target is the one node of a cluster, as a caller without a certificate reaches it.
type target struct {
	*harness.Cluster
	t   *testing.T
	web webAddresses
	// tls is nil if the node has none.
	tls   *tls.Config
	token string
	// requests is the number of requests in a flood.
	requests int
}

func newTarget(t *testing.T, o harness.Options) target {
	o.Size, o.DataLimit, o.Flags = 1, smallNode, append(o.Flags, "--console-listen", "127.0.0.1:0")
	c := startCluster(t, o)
	n := target{Cluster: c, t: t, web: addressesOf(t, c, 0), requests: concurrent}
	if o.TLS {
		n.tls = &tls.Config{RootCAs: x509.NewCertPool()}
		n.tls.RootCAs.AppendCertsFromPEM(c.Security().CA.PEM)
	}
	return n
}

// A request has a connection of its own, and returns the status and the text of its answer.
type request func() string

func (n target) post(address, path string, body []byte, http2 bool) request {
	return func() string {
		scheme := "http://"
		if n.tls != nil && address != n.web.Metrics {
			scheme = "https://"
		}
		transport := &http.Transport{TLSClientConfig: n.tls.Clone(), ForceAttemptHTTP2: http2}
		defer transport.CloseIdleConnections()
		r, err := http.NewRequestWithContext(n.t.Context(), http.MethodPost, scheme+address+path, bytes.NewReader(body))
		if err != nil {
			return err.Error()
		}
		r.Header.Set("Content-Type", "application/json")
		if address == n.web.Console {
			r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		}
		if n.token != "" {
			r.Header.Set("Authorization", "Bearer "+n.token)
		}
		answer, err := transport.RoundTrip(r)
		if err != nil {
			return "no answer: " + err.Error()
		}
		defer answer.Body.Close()
		text, _ := io.ReadAll(io.LimitReader(answer.Body, 400))
		return fmt.Sprint(answer.StatusCode, " ", string(text))
	}
}

func (n target) call(method string, wire []byte, options ...grpc.CallOption) request {
	message := &emptypb.Empty{}
	message.ProtoReflect().SetUnknown(wire)
	return func() string {
		secure := insecure.NewCredentials()
		if n.tls != nil {
			secure = credentials.NewTLS(n.tls)
		}
		conn, err := grpc.NewClient("passthrough:///"+n.Node(0).ClientAddress, grpc.WithTransportCredentials(secure), grpc.WithNoProxy())
		if err != nil {
			return err.Error()
		}
		defer conn.Close()
		ctx, cancel := context.WithTimeout(n.t.Context(), toolLimit)
		defer cancel()
		if n.token != "" {
			ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+n.token)
		}
		answer := &emptypb.Empty{}
		st := status.Convert(conn.Invoke(ctx, method, message, answer, options...))
		return fmt.Sprintf("%s %s %q", st.Code(), st.Message(), answer.ProtoReflect().GetUnknown()) // the simple mode refuses in a message
	}
}

// flood makes concurrent requests. Each answer must contain one of the texts, and at least one answer the first text.
func (n target) flood(name string, r request, want ...string) {
	n.t.Helper()
	answers := make([]string, n.requests)
	var wg sync.WaitGroup
	for i := range answers {
		wg.Go(func() { answers[i] = r() })
	}
	wg.Wait()
	if code, ended := n.Ended(0); ended {
		n.t.Fatalf("%s: the node has ended with %d", name, code)
	}
	counts := map[string]int{}
	for _, a := range answers {
		i := slices.IndexFunc(want, func(text string) bool { return strings.Contains(a, text) })
		if i < 0 {
			n.t.Errorf("%s: got %q, want one of %q", name, a, want)
			return
		}
		counts[want[i]]++
	}
	if counts[want[0]] == 0 {
		n.t.Errorf("%s: got only %q, want %q at least once", name, slices.Collect(maps.Keys(counts)), want[0])
	}
}

// field returns a field with a length in the wire format.
func field(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

// emptyOperators returns a submission with n operators, in the wire format. As a message of the simple mode it is a plan with n steps.
func emptyOperators(n int) []byte {
	return field(1, append(field(1, []byte("wide")), bytes.Repeat(field(2, nil), n)...))
}

// jsonOperators returns a submission with n+1 operators.
func jsonOperators(n int, operator string) []byte {
	return []byte(`{"spec":{"name":"wide","operators":[` + strings.Repeat(operator+",", n) + operator + "]}}")
}

func jsonText(name string, size int) []byte {
	return []byte(`{"` + name + `":"` + strings.Repeat("x", size-len(name)-len(`{"":""}`)) + `"}`)
}

const (
	submitMethod = holdfastv1.JobService_Submit_FullMethodName
	floodToken   = "the-token-of-a-known-caller"
	noRoom       = "as many large requests as its memory allows"
)

func withTokens(t *testing.T) []string {
	return []string{"--access-tokens-file", tlstest.WriteFile(t, filepath.Join(t.TempDir(), "tokens.yaml"), []byte("- {name: ann, token: "+floodToken+"}\n"))}
}

// Each flood has a node of its own, since a node keeps the memory that an earlier one has made it take.
func TestFlood_StrangersCostAtMost32MiB(t *testing.T) {
	const refused, most = "must know who calls", 32 << 20
	json, wire := jsonOperators((8<<20)/3-20, "{}"), emptyOperators(2<<20-8)
	form := bytes.Repeat([]byte("a=b&"), 16<<10)
	for name, flood := range map[string]func(n target) (request, string){
		"REST":          func(n target) (request, string) { return n.post(n.web.REST, "/api/v1/jobs", json, false), refused },
		"REST by HTTP2": func(n target) (request, string) { return n.post(n.web.REST, "/api/v1/snapshots", json, true), refused },
		"Flink": func(n target) (request, string) {
			return n.post(n.web.REST, "/savepoint-disposal", jsonText("savepoint-path", 1<<20), false), refused
		},
		"an action": func(n target) (request, string) {
			return n.post(n.web.Console, "/jobs/j/actions/cancel", form, true), "401 "
		},
		"signing in": func(n target) (request, string) { return n.post(n.web.Console, "/sign-in", form, true), "400 " },
		"metrics":    func(n target) (request, string) { return n.post(n.web.Metrics, "/metrics", form, false), "405 " },
		"a call":     func(n target) (request, string) { return n.call(submitMethod, wire), refused },
		"a stream": func(n target) (request, string) {
			return n.call(simplev1.SimpleService_Run_FullMethodName, wire), refused
		},
		"health": func(n target) (request, string) { return n.call("/grpc.health.v1.Health/Check", wire), "at most 16384" },
		"reflection": func(n target) (request, string) {
			return n.call("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", wire), "at most 16384"
		},
		"no method":          func(n target) (request, string) { return n.call("/no.Service/Method", wire), "unknown method" },
		"the port for nodes": func(n target) (request, string) { return n.post(n.Node(0).PeerAddress, "/", json, false), "no answer" },
	} {
		t.Run(name, func(t *testing.T) {
			n := newTarget(t, harness.Options{TLS: true, Flags: append(withTokens(t), "--tls-client-certificate-optional")})
			before := harness.WatchMemory(t, n.Pid(0))()
			stop := harness.WatchMemory(t, n.Pid(0))
			r, want := flood(n)
			n.flood(name, r, want)
			grown := stop().Anonymous - before.Anonymous
			t.Logf("the node has grown by %.1f MiB", float64(grown)/(1<<20))
			if grown > most {
				t.Errorf("want at most %d MiB", most>>20)
			}
		})
	}
}

// The nodes must be built without cgo, as `make build` does: RLIMIT_DATA counts 8 MiB for each thread of C.
func TestFlood_ASmallNodeSurvivesKnownCallers(t *testing.T) {
	for name, o := range map[string]harness.Options{
		"without sign-in": {},
		"with a token":    {TLS: true, Flags: append(withTokens(t), "--tls-client-certificate-optional")},
	} {
		t.Run(name, func(t *testing.T) {
			n := newTarget(t, o)
			n.token = floodToken
			if os.Getenv("HOLDFAST_TEST_FLOOD") == "" { // the node decodes these one after the other, and fifty take minutes
				n.requests = 8
			}
			stop := harness.WatchMemory(t, n.Pid(0))
			bystander := harness.StartFlusher(n.Cluster, harness.FlusherConfig{Job: "bystander", Pause: 20 * time.Millisecond})
			bystander.WaitAcked(5)
			attempt := bystander.Attempt(0)
			const tooMany, invalid = "send fewer elements", "a job must have 1 to 256 operators"
			rest := func(path string, body []byte) request { return n.post(n.web.REST, path, body, true) }
			n.flood("a million operators", rest("/api/v1/jobs", jsonOperators(1_000_000, "{}")), tooMany, noRoom)
			if !o.TLS { // it takes long, and is the same for every known caller
				n.flood("as many as fit", rest("/api/v1/jobs", jsonOperators(120_000, "{}")), invalid, noRoom)
			}
			n.flood("8 MiB", rest("/api/v1/jobs", jsonText("release", 8<<20)), "VALUE_TOO_LARGE", noRoom)
			n.flood("9 MiB", rest("/api/v1/jobs", jsonText("release", 9<<20)), "more than 8 MiB", noRoom)
			n.flood("deep", rest("/api/v1/jobs", bytes.Repeat([]byte(`{"spec":`), 500_000)), "nested")
			n.flood("Flink, 2 MiB", rest("/savepoint-disposal", jsonText("savepoint-path", 2<<20)), "more than 1 MiB", noRoom)
			n.flood("Flink, deep", rest("/savepoint-disposal", bytes.Repeat([]byte("["), 900_000)), "nested")
			n.flood("gRPC, two million operators", n.call(submitMethod, emptyOperators(2<<20-8)), tooMany, noRoom)
			n.flood("gRPC, compressed", n.call(submitMethod, emptyOperators(2<<20-8), grpc.UseCompressor(gzip.Name)), tooMany, noRoom)
			n.flood("gRPC, as many as fit", n.call(submitMethod, emptyOperators(120_000)), invalid, noRoom)
			n.flood("gRPC, 4 MiB", n.call(holdfastv1.JobService_Describe_FullMethodName, field(1, bytes.Repeat([]byte("x"), 4<<20-8))), "no job", noRoom)
			n.flood("a plan of two million steps", n.call(simplev1.SimpleService_Run_FullMethodName, emptyOperators(2<<20-8)), tooMany, noRoom)
			n.flood("savepoints", n.call(holdfastv1.StateService_WriteSnapshot_FullMethodName, field(3, bytes.Repeat(field(3, nil), 2<<20-4))), tooMany, "as its memory allows")
			bystander.WaitAcked(5)
			bystander.Check()
			if bystander.Attempt(0) != attempt {
				t.Error("the job beside the floods has restarted")
			}
			t.Logf("the node had at most %d MiB", stop().Data>>20)
		})
	}
}
