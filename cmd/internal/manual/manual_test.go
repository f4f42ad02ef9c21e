package main

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfast-io/holdfast/internal/config"
)

func TestFiles_SayWhatTheHelpSays(t *testing.T) {
	all, err := files(time.Unix(0, 0).UTC())
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"man/man1/holdfast.1":                     ".SH EXIT CODES",
		"man/man1/holdfast-run.1":                 `\fB\-p, \-\-parallelism\fR \fInumber\fR`,
		"man/man1/holdfast-cluster.1":             `holdfast\-cluster\-add(1)`,
		"man/man1/holdfast-cluster-add.1":         `\-\-node\-id`,
		"man/man8/holdfastd.8":                    `\-\-initial\-cluster`,
		"bash-completion/completions/holdfastd":   "__start_holdfastd",
		"zsh/site-functions/_holdfast":            "#compdef holdfast",
		"fish/vendor_completions.d/holdfast.fish": "complete -c holdfast",
	} {
		if !strings.Contains(string(all[name]), want) {
			t.Errorf("%s does not have %q:\n%s", name, want, all[name])
		}
	}
	for _, k := range config.Keys() {
		if !strings.Contains(string(all["man/man5/holdfast.yaml.5"]), `\fB`+escape(k.Name)+`\fR`) {
			t.Errorf("holdfast.yaml(5) does not have %s", k.Name)
		}
	}
	if _, ok := all["man/man1/holdfast-status.1"]; ok {
		t.Error("a hidden command has a page")
	}
}

func TestPage_TextStaysText(t *testing.T) {
	var p page
	p.heading("Description")
	p.text(".so /etc/passwd\n'a\\nb'\n  x --y\n\nlast")
	want := ".SH DESCRIPTION\n\\&.so /etc/passwd\n\\(aqa\\enb\\(aq\n.nf\n  x \\-\\-y\n.fi\n.PP\nlast\n"
	if got := p.body.String(); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
