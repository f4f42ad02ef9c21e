package bom

import "testing"

func TestDecode_FollowsOnlyTheMark(t *testing.T) {
	for file, want := range map[string]string{
		"": "", "é": "é", "\ufeff": "", "\ufeffé": "é", "\xff\xfe\xe9\x00": "é", "\xfe\xff\x00\xe9": "é", "\xff\xfea\x00b": "a\ufffd",
		"a\x00b\x00": "a\x00b\x00", "\xe9": "\xe9", "\ufeff\xe9": "\xe9",
	} {
		if got := Decode([]byte(file)); got != want {
			t.Errorf("Decode(%q) = %q, want %q", file, got, want)
		}
	}
}
