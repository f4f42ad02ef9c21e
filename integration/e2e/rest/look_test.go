//go:build full

package rest

import (
	"bufio"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"fmt"
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"

	holdfast "github.com/holdfast-io/holdfast/clients/go"
	"github.com/holdfast-io/holdfast/clients/go/datagen"
	"github.com/holdfast-io/holdfast/integration/harness"
	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/tlstest"
	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// card is the key of every record of the job "pay".
const card = "4111-1111-1111-1111"

// showsCard reports whether a text has the key, in clear or at any place within base64.
func showsCard(text string) bool {
	for skip := range 3 {
		if strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(card[skip:skip+15]))) {
			return true
		}
	}
	return strings.Contains(text, card)
}

// startPay runs a job that has a hot key, and has failed once with an error that quotes it.
func startPay(t *testing.T, c *harness.Cluster) {
	env := holdfast.GetExecutionEnvironment(holdfast.WithAddresses(c.Addresses()...), holdfast.WithTaskSlots(slots), holdfast.WithLogger(slog.New(slog.DiscardHandler)))
	env.SetParallelism(2)
	env.EnableCheckpointing(time.Second)
	cards := holdfast.FromSource(env, "cards", datagen.NewSource(datagen.Options{Splits: 2, RecordsPerSecond: 2000, Keys: 1}),
		func(holdfast.Record) (string, error) { return card, nil })
	holdfast.FlatMap(holdfast.KeyBy(cards, func(key string) string { return key }), "charge", &declining{})
	ended := make(chan error, 1)
	go func() { ended <- env.Execute(t.Context(), "pay") }()
	t.Cleanup(func() {
		if err := <-ended; t.Failed() {
			t.Logf("the program ended with: %v", err)
		}
	})
	c.WaitStatus("pay", holdfastv1.JobStatus_JOB_STATUS_RUNNING)
}

var declined atomic.Bool

// declining fails at the first record that it gets.
type declining struct{ counter }

func (d *declining) FlatMap(key string, out holdfast.Collector[string]) error {
	if !declined.Swap(true) {
		return fmt.Errorf("the card %s was declined", key)
	}
	return d.counter.FlatMap(key, out)
}

// browser makes requests with a token, and is signed in at the console with it.
type browser struct {
	t      *testing.T
	client *http.Client
	token  string
}

func signIn(t *testing.T, transport http.RoundTripper, console, token string) browser {
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	b := browser{t, &http.Client{Jar: jar, Transport: transport}, token}
	form := regexp.MustCompile(`name="form_token" value="([^"]+)"`).FindStringSubmatch(b.get(console + "/sign-in"))
	if form == nil {
		t.Fatal("the page to sign in has no form")
	}
	answer, err := b.client.PostForm(console+"/sign-in", url.Values{"form_token": {form[1]}, "token": {token}})
	require.NoError(t, err)
	answer.Body.Close()
	return b
}

// get returns an answer of any status; of a watch, its first line.
func (b browser) get(address string) string {
	r, err := http.NewRequestWithContext(b.t.Context(), http.MethodGet, address, nil)
	require.NoError(b.t, err)
	r.Header.Set("Authorization", "Bearer "+b.token)
	answer, err := b.client.Do(r)
	require.NoError(b.t, err)
	defer answer.Body.Close()
	var text []byte
	if strings.HasSuffix(address, "/watch") {
		text, err = bufio.NewReader(answer.Body).ReadBytes('\n')
	} else {
		text, err = io.ReadAll(answer.Body)
	}
	require.NoError(b.t, err)
	return string(text)
}

var consoleLink = regexp.MustCompile(`href="(/[^"#]*)`)

// crawl returns the pages of the console that links lead to from its first one.
func (b browser) crawl(console string) []string {
	pages := []string{console + "/"}
	for i := 0; i < min(len(pages), 100); i++ {
		for _, link := range consoleLink.FindAllStringSubmatch(b.get(pages[i]), -1) {
			if page := console + html.UnescapeString(link[1]); !slices.Contains(pages, page) {
				pages = append(pages, page)
			}
		}
	}
	return pages
}

func TestLook_SeesNoKeyByAnyRoute(t *testing.T) {
	declined.Store(false)
	const suffix = "-has-a-long-token"
	var file []byte
	for _, name := range []string{"look", "operate", "read"} {
		file = fmt.Appendf(file, "- {name: %s, token: %s}\n", name, name+suffix)
	}
	c := startCluster(t, harness.Options{TLS: true, Flags: []string{
		"--tls-client-certificate-optional", "--console-listen", "127.0.0.1:0", "--access-administrators", harness.ClientLeaf().Name,
		"--access-tokens-file", tlstest.WriteFile(t, filepath.Join(t.TempDir(), "tokens.yaml"), file),
	}})
	for _, variable := range c.Security().Environment() {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
	startPay(t, c)
	if err := c.On(0, func(ctx context.Context, conn *grpc.ClientConn) error {
		_, err := holdfastv1.NewAccessServiceClient(conn).SetRules(ctx, &holdfastv1.SetRulesRequest{Rules: &holdfastv1.Rules{Grants: []*holdfastv1.Grant{
			{User: "look", Role: holdfastv1.Role_ROLE_LOOK, Jobs: "*"}, {User: "look", Role: holdfastv1.Role_ROLE_READ_STATE, Jobs: "another"},
			{User: "operate", Role: holdfastv1.Role_ROLE_OPERATE, Jobs: "pay"}, {User: "read", Role: holdfastv1.Role_ROLE_READ_STATE, Jobs: "pay"},
			{User: harness.ClientLeaf().Name, Role: holdfastv1.Role_ROLE_ADMINISTER, Jobs: "*"},
		}}})
		return err
	}); err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(c.Security().CA.PEM)
	transport := &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	defer transport.CloseIdleConnections()

	for _, node := range []int{c.Leader().Index, c.Followers()[0]} {
		web := addressesOf(t, c, node)
		rest, console := "https://"+web.REST, "https://"+web.Console
		reader := signIn(t, transport, console, "read"+suffix)
		// A reader sees the key at these places, so their silence to others means something.
		for address, proof := range map[string]string{
			rest + "/api/v1/jobs/pay":       `"hot_keys":\s*\[\s*\{`,
			rest + "/api/v1/jobs/pay/watch": "the card " + card, rest + "/jobs/pay/exceptions": "the card " + card,
			console + "/jobs/pay/exceptions": "the card " + card, console + "/jobs/pay/operators/charge": card,
		} {
			c.Until("the key at "+address, func() error {
				if text := reader.get(address); !regexp.MustCompile(proof).MatchString(text) {
					return fmt.Errorf("it has %.2000s", text)
				}
				return nil
			})
		}
		addresses := append(reader.crawl(console), "http://"+web.Metrics+"/metrics")
		for _, path := range []string{
			"/api/v1/jobs", "/api/v1/jobs/pay", "/api/v1/jobs/pay/watch", "/api/v1/jobs/pay/checkpoints", "/api/v1/jobs/pay/checkpoints/1",
			"/api/v1/jobs/pay/operators/charge/states/count", "/api/v1/cluster",
			"/jobs/overview", "/jobs/pay", "/jobs/pay/exceptions", "/jobs/pay/execution-result", "/jobs/pay/checkpoints", "/jobs/pay/plan",
		} {
			addresses = append(addresses, rest+path)
		}
		for _, name := range []string{"look", "operate"} {
			b := signIn(t, transport, console, name+suffix)
			for _, address := range addresses {
				// A page may repeat its own address.
				if text := b.get(address); showsCard(text) && !showsCard(address) {
					t.Errorf("%s sees the key at %s", name, address)
				}
			}
			if text := b.get(console + "/jobs/pay/exceptions"); !strings.Contains(text, "USER_CODE") || !strings.Contains(text, "the role read-state") {
				t.Errorf("%s does not learn that the job has failed, and who can see why: %s", name, text)
			}
		}
	}
}
