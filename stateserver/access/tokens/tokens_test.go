package tokens

import (
	"strings"
	"testing"
)

const secret = "0123456789abcdef"

func TestParse_ReadsBothForms(t *testing.T) {
	entries, err := Parse([]byte("\ufeff# the team\r\n- name: ci\r\n  token: " + secret + "\r\n  expires: 2030-01-01\r\n- {name: bob, groups: [ops], sha256: " + strings.ToUpper(Hash("b")) + "}\r\n"))
	if err != nil || len(entries) != 2 || entries[0].SHA256 != Hash(secret) || entries[0].Expires.Year() != 2030 || entries[1].SHA256 != Hash("b") {
		t.Fatalf("%v, %v", entries, err)
	}
}

func TestParse_NamesWhatIsWrongAndNoToken(t *testing.T) {
	for file, want := range map[string]string{
		secret:                            "a YAML list",
		"- name: a\n  toke: " + secret:    "field toke not found",
		"- name: a":                       `entry 1: "a" needs either sha256 or token`,
		"- token: " + secret:              `the name ""`,
		"- name: a\n  token: short":       "could be guessed",
		"- name: a\n  sha256: x" + secret: "not 64 hexadecimal digits",
		"- {name: a, token: x" + secret + "}\n- {name: b, token: x" + secret + "}": "entries 1 and 2 have the same token",
	} {
		if _, err := Parse([]byte(file)); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), secret[:6]) {
			t.Errorf("%q: got %v, want %q", file, err, want)
		}
	}
}

func TestParse_ReadsEveryDocument(t *testing.T) {
	entries, err := Parse([]byte("---\n- {name: a, token: a" + secret + "}\n---\n- {name: b, token: b" + secret + "}\n---\n"))
	if err != nil || len(entries) != 2 || entries[1].Name != "b" {
		t.Errorf("got %v, %v; want the entries a and b", entries, err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte("- {name: a, groups: [b], expires: 2030-01-01, token: " + secret + "}"))
	f.Fuzz(func(t *testing.T, file []byte) {
		entries, err := Parse(file)
		if err != nil {
			return
		}
		written, err := Format(entries)
		if again, bad := Parse(written); err != nil || bad != nil || len(again) != len(entries) {
			t.Errorf("%q is read as %v: %v, %v", written, again, err, bad)
		}
	})
}
