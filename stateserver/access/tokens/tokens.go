// Package tokens reads and writes the file of tokens that nodes accept (access.tokens.file).
package tokens

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/holdfast-io/holdfast/stateserver/access/rules"
)

// minLength is the minimum length of a token that the file holds in plain text, since guessing is not rate-limited.
const minLength = 16

// Entry is one token.
type Entry struct {
	// Name is the user's name. Several tokens may have the same name, for example while a token is being replaced.
	Name   string   `yaml:"name"`
	Groups []string `yaml:"groups,omitempty,flow"`
	// SHA256 is the hash of the token, in hexadecimal. Token is the token itself, for use in a file that is kept secret. One of the
	// two fields is set.
	SHA256 string `yaml:"sha256,omitempty"`
	Token  string `yaml:"token,omitempty"`
	// Expires is zero for a token that never expires.
	Expires time.Time `yaml:"expires,omitempty"`
}

// New makes a token of 130 random bits.
func New() string { return "hf_" + rand.Text() }

// Hash returns the hash of a token as the token file stores it.
func Hash(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// quoted matches a value as the YAML library quotes it in errors. The value may be a token.
var quoted = regexp.MustCompile(" `[^`]*`")

// Parse reads a token file. Every entry that it returns has SHA256 set. Errors never contain a token.
func Parse(file []byte) ([]Entry, error) {
	var entries []Entry
	d := yaml.NewDecoder(bytes.NewReader(file))
	d.KnownFields(true)
	for { // files that were joined have several documents, separated by ---
		var more []Entry
		if err := d.Decode(&more); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			why := strings.Join(strings.Fields(quoted.ReplaceAllString(err.Error(), "")), " ")
			return nil, fmt.Errorf("expected a YAML list of entries with name, groups, sha256 or token, and expires (%s)", why)
		}
		entries = append(entries, more...)
	}
	seen := map[string]int{}
	for i := range entries {
		e := &entries[i]
		if err := e.Check(); err != nil {
			return nil, fmt.Errorf("entry %d: %w", i+1, err)
		}
		e.SHA256 = strings.ToLower(e.SHA256)
		if e.Token != "" {
			e.SHA256 = Hash(strings.TrimSpace(e.Token))
		}
		if other, ok := seen[e.SHA256]; ok {
			return nil, fmt.Errorf("entries %d and %d have the same token", other, i+1)
		}
		seen[e.SHA256] = i + 1
	}
	return entries, nil
}

// Check returns an error if the entry is invalid.
func (e Entry) Check() error {
	err := rules.CheckName(e.Name)
	for _, g := range e.Groups {
		err = cmp.Or(err, rules.CheckName(g))
	}
	switch sum, notHex := hex.DecodeString(e.SHA256); {
	case err != nil:
		return err
	case (e.SHA256 == "") == (e.Token == ""):
		return fmt.Errorf("%q needs either sha256 or token", e.Name)
	case e.Token != "" && len(strings.TrimSpace(e.Token)) < minLength:
		return fmt.Errorf("the token of %q has fewer than %d characters and could be guessed; `holdfast token create` makes one", e.Name, minLength)
	case e.Token == "" && (notHex != nil || len(sum) != sha256.Size):
		return fmt.Errorf("sha256 of %q is not 64 hexadecimal digits", e.Name)
	}
	return nil
}

// Format encodes entries in the format that Parse reads.
func Format(entries []Entry) ([]byte, error) {
	if len(entries) == 0 {
		return []byte("[]\n"), nil
	}
	out := make([]Entry, len(entries))
	for i, e := range entries {
		if e.Token != "" {
			e.SHA256 = ""
		}
		out[i] = e
	}
	return yaml.Marshal(out)
}
