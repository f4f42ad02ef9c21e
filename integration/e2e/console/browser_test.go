//go:build full

package console

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/holdfast-io/holdfast/integration/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Run(m)) }

// installed are the lines that install.sh prints.
var installed = sync.OnceValues(func() ([]string, error) {
	var said strings.Builder
	cmd := exec.Command("./install.sh")
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, &said)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n"), nil
})

// browser is a tab of Chromium. What it cannot do ends the test.
type browser struct {
	t        *testing.T
	commands *json.Encoder
	answers  *json.Decoder
	pictures string
	// inspected counts the pages.
	inspected int
}

func startBrowser(t *testing.T) *browser {
	t.Helper()
	paths, err := installed()
	if err != nil {
		t.Fatalf("install.sh: %v", err)
	}
	cmd := exec.Command("node", "driver.js", paths[1], fmt.Sprint(harness.Patience().Milliseconds()))
	cmd.Env, cmd.Stderr = append(os.Environ(), "NODE_PATH="+paths[0]), os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := cmp.Or(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil { // the end of its input ends it
			t.Errorf("the driver: %v", err)
		}
	})
	return &browser{t: t, commands: json.NewEncoder(in), answers: json.NewDecoder(out), pictures: cmp.Or(os.Getenv("HOLDFAST_TEST_SCREENSHOTS"), t.TempDir())}
}

// try gives a command of driver.js. result may be nil.
func (b *browser) try(result any, command ...any) error {
	answer := struct {
		Value any
		Error string
	}{Value: result}
	if err := cmp.Or(b.commands.Encode(command), b.answers.Decode(&answer)); err != nil {
		return harness.Stop("the driver has ended: %v", err)
	}
	if answer.Error != "" {
		return errors.New(answer.Error)
	}
	return nil
}

func (b *browser) ask(result any, command ...any) {
	b.t.Helper()
	if err := b.try(result, command...); err != nil {
		var shown string
		_ = b.try(&shown, "text", "body") // for the message alone
		b.t.Fatalf("%v: %v\nthe page says:\n%s", command, err, shown)
	}
}

func (b *browser) do(command ...any) {
	b.t.Helper()
	b.ask(nil, command...)
}

// open goes to an address, and returns the status of the answer.
func (b *browser) open(url string) int {
	b.t.Helper()
	var answer struct {
		Status int
		Policy string
	}
	b.ask(&answer, "open", url)
	if !strings.Contains(answer.Policy, "default-src 'none'; script-src 'self';") || strings.Contains(answer.Policy, "unsafe") {
		b.t.Errorf("%s has the content security policy %q", url, answer.Policy)
	}
	return answer.Status
}

// click uses links and buttons by their words, one after the other.
func (b *browser) click(names ...string) {
	b.t.Helper()
	for _, name := range names {
		b.do("click", name)
	}
}

func (b *browser) text(selector string) (text string) {
	b.t.Helper()
	b.ask(&text, "text", selector)
	return text
}

// until waits for what some elements show, without loading the page again.
func (b *browser) until(selector, what string, ok func(text string) bool) {
	b.t.Helper()
	harness.Until(b.t, selector+" to show "+what, func() error {
		var text string
		if err := b.try(&text, "text", selector); err != nil || ok(text) {
			return err
		}
		_ = b.try(&text, "text", "body") // for the message alone
		return fmt.Errorf("the page says:\n%s", text)
	})
}

// shows waits until the page has all of some texts.
func (b *browser) shows(texts ...string) {
	b.t.Helper()
	for _, want := range texts {
		b.until("body", want, func(text string) bool { return strings.Contains(text, want) })
	}
}

// inspect photographs the page at both widths, and lets axe-core judge it. The themes take turns from page to page.
func (b *browser) inspect(name string) {
	b.t.Helper()
	b.inspected++
	for i, width := range []int{390, 1280} {
		for k, theme := range []string{"dark", "light"} {
			judged := (b.inspected+i+k)%2 == 0
			if !judged && os.Getenv("HOLDFAST_TEST_SCREENSHOTS") == "" {
				continue
			}
			b.do("view", width, theme)
			b.do("photograph", filepath.Join(b.pictures, fmt.Sprintf("%s-%d-%s.png", name, width, theme)))
			var found []string
			b.ask(&found, "inspect")
			for _, f := range found {
				b.t.Errorf("%s at %d pixels, %s: %s", name, width, theme, f)
			}
		}
	}
}
