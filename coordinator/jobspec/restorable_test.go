package jobspec

import (
	"strings"
	"testing"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

func TestDescriptor_Restorable(t *testing.T) {
	type D = holdfastv1.StateDescriptor
	base := func(edit func(*D)) *D {
		d := &D{Name: "s", Kind: holdfastv1.StateKind_STATE_KIND_MAP, Type: "json", MapKeyType: "string", TypeVersion: 3}
		edit(d)
		return d
	}
	same := func(*D) {}
	typed := func(typ string, version uint32, older ...*holdfastv1.MigratedType) func(d *D) {
		return func(d *D) { d.Type, d.TypeVersion, d.Migrates = typ, version, older }
	}
	from := func(version uint32, typ string) *holdfastv1.MigratedType {
		return &holdfastv1.MigratedType{TypeVersion: version, Type: typ}
	}
	ttl := func(ms uint64) func(d *D) { return func(d *D) { d.Ttl = &holdfastv1.StateTtl{TtlMs: ms} } }
	for name, c := range map[string]struct {
		snapshot, job func(*D)
		want          string
	}{
		"the same":               {same, same, ""},
		"a newer version":        {same, typed("json", 4), ""},
		"an older version":       {same, typed("json", 2), "version 3 of its type, but the job declares the older version 2; start a program that has version 3"},
		"kind":                   {func(d *D) { d.Kind = holdfastv1.StateKind_STATE_KIND_LIST }, same, "the kind LIST, but the job declares MAP; declare it as it was, or write a savepoint"},
		"value, reduced":         {func(d *D) { d.Kind = holdfastv1.StateKind_STATE_KIND_VALUE }, func(d *D) { d.Kind = holdfastv1.StateKind_STATE_KIND_REDUCING }, "declares REDUCING"},
		"type":                   {typed("bytes", 3), same, `the type "bytes", but the job declares "json"; raise its type version to 4 and add a migration from version 3`},
		"type of a new version":  {typed("bytes", 2), same, `the type "bytes", but the job declares "json"; add a migration from version 2`},
		"wider":                  {typed("int64", 3), typed("float64", 3), ""},
		"wider, a newer version": {typed("int64", 3), typed("float64", 4), ""},
		"narrower":               {typed("float64", 3), typed("int64", 3), `the type "float64", but the job declares "int64"`},
		"key type":               {func(d *D) { d.MapKeyType = "int64" }, same, `keys of the type "int64", but the job declares "string"`},
		"wider key type":         {func(d *D) { d.MapKeyType = "int64" }, func(d *D) { d.MapKeyType = "float64" }, `keys of the type "int64"`},
		"TTL added":              {same, ttl(5), ""},
		"TTL removed":            {ttl(5), same, ""},
		"TTL longer":             {ttl(5), ttl(6), ""},
		"migrated":               {typed("int64", 0), typed("json", 1, from(0, "int64")), ""},
		"migrated and wider":     {typed("int64", 0), typed("json", 1, from(0, "float64")), ""},
		"migrated from another":  {typed("string", 0), typed("json", 1, from(0, "int64")), `the type "string", but the job declares "int64"`},
		"no migration from it":   {typed("json", 0), typed("json", 2, from(1, "json")), "without a migration from version 0; add one"},
		"the same migrations":    {typed("json", 1, from(0, "int64")), typed("json", 1, from(0, "int64")), ""},
		"one migration more":     {typed("json", 1, from(0, "int64")), typed("string", 2, from(1, "json"), from(0, "int64")), ""},
		"a migration gone":       {typed("json", 1, from(0, "int64")), typed("json", 1), "without the migration from version 0, which some values may still need; keep it"},
		"one of them gone":       {typed("json", 2, from(0, "int64"), from(1, "json")), typed("json", 2, from(1, "json")), "without a migration from version 0; add one"},
		"back to before":         {typed("json", 1, from(0, "int64")), typed("int64", 0), "version 1 of its type, but the job declares the older version 0"},
	} {
		e := CheckRestorable("op", base(c.snapshot), base(c.job))
		if (c.want == "") != (e == nil) || !strings.Contains(e.GetMessage(), c.want) {
			t.Errorf("%s: %v", name, e)
		}
		if e != nil && (e.Reason != holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE || !strings.Contains(e.Message, `state "s" of operator "op"`)) {
			t.Errorf("%s: %v", name, e)
		}
	}
}

func TestNormalizeMigrates(t *testing.T) {
	from := func(version uint32, typ string) *holdfastv1.MigratedType {
		return &holdfastv1.MigratedType{TypeVersion: version, Type: typ}
	}
	for want, older := range map[string][]*holdfastv1.MigratedType{
		"":                                  {from(1, "int64"), from(0, "string")},
		"two migrations from version 1":     {from(1, "json"), from(1, "int64")},
		"only versions below its own":       {from(2, "json")},
		`unknown type "int32" of version 1`: {from(1, "int32")},
	} {
		d := &holdfastv1.OperatorStateDescriptor{Name: "s", Mode: unionMode, Type: "json", TypeVersion: 2, Migrates: older}
		if got := checkOperatorState(d); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
		if want == "" && (d.Migrates[0].TypeVersion != 0 || d.Migrates[1].TypeVersion != 1) {
			t.Errorf("they are not in order: %v", d.Migrates)
		}
	}
}

func TestCheckOperatorStateRestorable(t *testing.T) {
	for want, change := range map[string]func(d *holdfastv1.OperatorStateDescriptor){
		"": func(d *holdfastv1.OperatorStateDescriptor) { d.TypeVersion = 3 },
		"the mode UNION, but the job declares BROADCAST": func(d *holdfastv1.OperatorStateDescriptor) {
			d.Mode, d.MapKeyType = broadcastMode, "string"
		},
		`the type "string", but the job declares "int64"`: func(d *holdfastv1.OperatorStateDescriptor) { d.Type = "int64" },
		"version 2 of its type, but the job declares the older version 1": func(d *holdfastv1.OperatorStateDescriptor) {
			d.TypeVersion = 1
		},
	} {
		old, now := operatorState("kept", unionMode), operatorState("kept", unionMode)
		old.TypeVersion, now.TypeVersion = 2, 2
		change(now)
		e := CheckOperatorStateRestorable("op", old, now)
		if want == "" && e != nil || want != "" && (e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE || !strings.Contains(e.Message, want)) {
			t.Errorf("got %v, want %q", e, want)
		}
	}
	keyed := &holdfastv1.Operator{Uid: "op", States: []*holdfastv1.StateDescriptor{{Name: "kept"}}}
	unkeyed := &holdfastv1.Operator{Uid: "op", OperatorStates: []*holdfastv1.OperatorStateDescriptor{{Name: "kept"}}}
	for _, e := range []*holdfastv1.Error{CheckOperatorStateKind(keyed, unkeyed), CheckOperatorStateKind(unkeyed, keyed)} {
		if e.GetReason() != holdfastv1.ErrorReason_ERROR_REASON_STATE_INCOMPATIBLE || e.GetMetadata()["state_name"] != "kept" {
			t.Errorf("got %v", e)
		}
	}
	if e := CheckOperatorStateKind(keyed, keyed); e != nil {
		t.Error(e)
	}
}
