package chain

import "testing"

func TestUnpackRecord_WhatIsNoListIsAnError(t *testing.T) {
	for _, list := range []string{"", "\x01\x00\x00", "\x02\x00\x00\x00a", "\x01\x00\x00\x00a\x01\x00\x00\x00b", "\x01\x00\x00\x00ab"} {
		if headers, value, err := unpackRecord([]byte(list)); err == nil {
			t.Errorf("%q has the headers %q and the value %q", list, headers, value)
		}
	}
}
