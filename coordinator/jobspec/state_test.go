package jobspec

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestDescriptor_Normalized(t *testing.T) {
	for name, c := range map[string]struct {
		d    *holdfastv1.StateDescriptor
		want string // part of the refusal, "" for none
	}{
		"value":             {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64"}, ""},
		"list":              {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_LIST, Type: "json"}, ""},
		"map":               {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_MAP, Type: "json", MapKeyType: "string"}, ""},
		"reducing":          {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_REDUCING, Type: "float64"}, ""},
		"aggregating":       {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_AGGREGATING, Type: "proto:a.B"}, ""},
		"no kind":           {&holdfastv1.StateDescriptor{Type: "int64"}, "unknown kind"},
		"a newer kind":      {&holdfastv1.StateDescriptor{Kind: 99, Type: "int64"}, "unknown kind"},
		"no type":           {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_LIST}, "unknown type"},
		"map without keys":  {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_MAP, Type: "json"}, "of the keys of the map"},
		"keys of a list":    {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_LIST, Type: "json", MapKeyType: "string"}, "not a map"},
		"unknown update":    {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_LIST, Type: "json", Ttl: &holdfastv1.StateTtl{TtlMs: 1, UpdateType: 9}}, "update type"},
		"unknown visiblity": {&holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_LIST, Type: "json", Ttl: &holdfastv1.StateTtl{TtlMs: 1, Visibility: 9}}, "visibility"},
	} {
		if got := normalizeDescriptor(c.d); (c.want == "") != (got == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
	off := &holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64", Ttl: &holdfastv1.StateTtl{UpdateType: 2}}
	normalizeDescriptor(off)
	if off.Ttl != nil {
		t.Errorf("a TTL of 0 ms is %v", off.Ttl)
	}
	on := &holdfastv1.StateDescriptor{Kind: holdfastv1.StateKind_STATE_KIND_VALUE, Type: "int64", Ttl: &holdfastv1.StateTtl{TtlMs: 1 << 63}}
	normalizeDescriptor(on)
	if !proto.Equal(on.Ttl, &holdfastv1.StateTtl{TtlMs: longestMs, UpdateType: 1, Visibility: 1}) {
		t.Errorf("the TTL is %v", on.Ttl)
	}
}
