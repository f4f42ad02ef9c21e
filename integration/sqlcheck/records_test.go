//go:build full

package sqlcheck_test

import (
	"fmt"
	"testing"

	"github.com/holdfast-io/holdfast/internal/require"
	"github.com/holdfast-io/holdfast/internal/rows/registry/registrytest"
	"github.com/holdfast-io/holdfast/internal/rows/rowstest"
)

// Rule Q102: a declaration reads the rows that it has written.
func TestRecords_AreWrittenAndReadBack(t *testing.T) {
	r := newRecordRig(t)
	const key = " OPTIONS (metadata 'key')"
	for _, c := range []struct{ columns, options, row, want string }{
		{"k text, n int", `, "key.fields" 'k'`, "'a', 1", `a={"k":"a","n":1}`},
		{"k text, n int", `, "key.fields" 'k', "key.format" 'json'`, "'a', 1", `{"k":"a"}={"k":"a","n":1}`},
		{"k text" + key + ", n int", "", `'"a"', 1`, `"a"={"n":1}`},
		{"k text" + key + ", n int", "", "'', 1", `={"n":1}`},
		{"k text" + key + ", n int", `, "key.format" 'json'`, "'a', 1", `"a"={"n":1}`},
		{"k text" + key + ", n int" + key, "", "'a', 1", `{"k":"a","n":1}={}`},
		{"k int OPTIONS (metadata 'key', field 'user.id')", "", "1", `{"user":{"id":1}}={}`},
		{"k text PRIMARY KEY", "", "'a'", `{"k":"a"}={"k":"a"}`},
		{"k date PRIMARY KEY", `, "key.format" 'raw'`, "date '2026-02-01'", `2026-02-01={"k":"2026-02-01"}`},
		{"k int" + key + ", f real", `, "key.format" 'kafka', format 'kafka'`, "-2, 2", "\xff\xff\xff\xfe=@\x00\x00\x00"},
		{"k bytea" + key + " PRIMARY KEY, s text", ", format 'raw'", `bytea '\xff', 'null'`, "\xff=null"},
		{"doc jsonb", ", format 'raw'", `jsonb '[1]'`, `[1]`},
		{"k text" + key + ", s text, n numeric, e text", ", format 'csv'", "'k', 'a,b', 1.50, NULL", `k="a,b",1.50,`},
		{"s text", ", format 'csv'", "NULL", ""},
		{"n numeric, l numeric[]", "", "12345678901234567890.10, '{1.0,NaN,NULL}'::numeric[]", `{"n":12345678901234567890.10,"l":[1.0,"NaN",null]}`},
		{"n numeric", `, "json.decimals" 'string'`, "1.50", `{"n":"1.50"}`},
		{"a int OPTIONS (field 'x.userId'), b int, c int OPTIONS (field 'x.c')", "", "1, 2, 3", `{"x":{"userId":1,"c":3},"b":2}`},
		{"d date OPTIONS (unit 'days'), at timestamp OPTIONS (unit 'milliseconds')", "", "date '1970-01-02', timestamp '1970-01-02'", `{"d":1,"at":86400000}`},
	} {
		table := topicT(c.columns, c.options)
		written, err := r.run(table + "INSERT INTO t VALUES (" + c.row + ")")
		if got := r.show(written, err); got != c.want {
			t.Errorf("%s writes %q, want %q; %s", table, got, c.want, r.said)
		}
		r.expect(`{"same":true}`, "", table+"SELECT t::text = ROW("+c.row+")::text AS same FROM t", written...)
	}
}

func TestRecords_ATombstoneDeletesItsRowOrFails(t *testing.T) {
	r := newRecordRig(t)
	const long = "\x00\x00\x00\x00\x00\x00\x00\x07"
	for _, c := range []struct{ columns, options, key, want, says string }{
		{"id text PRIMARY KEY", "", "7", "", ""},
		{"id int PRIMARY KEY", "", `{"ID":7.0}`, "", ""},
		{"id int PRIMARY KEY", "", "Struct{id=7}", "", ""},
		{"id text PRIMARY KEY", "", "user:7", rowstest.Fails, "does not match"},
		{"id text, k text OPTIONS (metadata 'key') PRIMARY KEY", "", "user:7", "", ""},
		{"id bigint PRIMARY KEY", "", long, rowstest.Fails, "key.format"},
		{"id bigint PRIMARY KEY", `, "key.format" 'kafka'`, long, "", ""},
	} {
		r.expect(c.want, c.says, topicT(c.columns, c.options)+"TABLE t", keyed(c.key, `{"id":7}`), topicRecord{Key: []byte(c.key)})
	}
}

func TestRecords_OfDebeziumWithoutSchemas(t *testing.T) {
	r := newRecordRig(t)
	change := keyed(`{"id":1}`, `{"op":"c","after":{"id":1,"day":20485,"at":1500000,"price":"B9A="}}`)
	for _, c := range [][3]string{
		{"day date", `{"id":1,"day":"2026-02-01"}`, ""},
		{"at timestamp OPTIONS (unit 'microseconds')", `{"id":1,"at":"1970-01-01T00:00:01.5"}`, ""},
		{"at timestamp", rowstest.Fails, "unit 'microseconds'"},
		{"price numeric", rowstest.Fails, "decimal.handling.mode"},
	} {
		r.expect(c[1], c[2], topicT("id int PRIMARY KEY, "+c[0], ", format 'debezium-json'")+"TABLE t", change)
	}
}

// Rule Q103.
func TestRecords_AJobOfRelease040KeepsItsForms(t *testing.T) {
	r := newRecordRig(t)
	r.former = true
	r.expect(`{"d":"2026-01-02"}`, "", topicT("d date", "")+"TABLE t", unkeyed(`{"d":"01/02/2026"}`))
}

func TestRecords_ContradictionsAreRefused(t *testing.T) {
	r := newRecordRig(t)
	for _, c := range [][3]string{
		{"a int, b int", ", format 'raw'", "one column is the whole value"},
		{"a int, b int", `, "key.fields" 'a,b', "key.format" 'raw'`, "must have one column"},
		{"a int PRIMARY KEY, b int", `, "key.fields" 'b'`, "upserts"},
		{"a int, b int", `, "key.fields" 'c'`, "key.fields"},
		{"a int, b int OPTIONS (field 'a.b')", "", "both write"},
		{"a int, b int OPTIONS (unit 'days')", "", "a date or a time"},
	} {
		r.expect(rowstest.Fails, c[2], topicT(c[0], c[1])+"INSERT INTO t VALUES (1, 2)")
	}
}

func registryOptions(at *registrytest.Registry, format string) string {
	return fmt.Sprintf(`, format '%s', "registry.url" '%s'`, format, at.URL)
}

// Rule Q104.
func TestSchemas_ComeFromColumnsAndBack(t *testing.T) {
	const columns = `k text OPTIONS (metadata 'key'), n int NOT NULL, price numeric(9, 2), day date, at timestamptz(3), tags text[], note text,
		zip int OPTIONS (field 'address.zip')`
	const insert = "INSERT INTO t VALUES ('a', 1, 1.5, '2026-02-01', '2026-02-01 10:00Z', '{x}', NULL, 7"
	r := newRecordRig(t)
	for _, format := range []string{"avro-confluent", "protobuf-confluent", "json-confluent"} {
		options := registryOptions(registrytest.Start(t), format)
		withKey := options + `, "key.format" 'registry'`
		written, err := r.run(topicT(columns, withKey) + insert + ")")
		require.NoError(t, err)
		r.expect(r.show(written, nil), "", topicT(columns, withKey)+insert+")")
		r.expect(`{"s":"a 2 3.00 2026-02-02 10 x t 7"}`, "", topicT("k text OPTIONS (metadata 'key')", options)+
			"SELECT concat_ws(' ', k, n + 1, price * 2, day + 1, extract(hour FROM at), tags[1], note IS NULL, address->>'zip') AS s FROM t", written...)
		r.expect(rowstest.Fails, `no field "more"`, topicT(columns+", more int", withKey)+insert+", 8)")
		later, err := r.run(topicT(columns+", more int", withKey+`, "registry.auto-register" 'true'`) + insert + ", 8)")
		require.NoError(t, err)
		r.expect(`{"count":2,"sum":8}`, "", topicT("", options)+"SELECT count(*), sum(more)::int FROM t", written[0], later[0])
	}
}

func TestSchemas_ATargetFitsARegisteredOne(t *testing.T) {
	r := newRecordRig(t)
	for language, c := range map[string][2]string{
		"AVRO":     {`{"type":"record","name":"O","fields":[{"name":"orderId","type":"int"},{"name":"next","type":["null","O"]}]}`, "\x0e\x00"},
		"PROTOBUF": {`syntax = "proto2"; message O { required int32 orderId = 1; optional O next = 2; }`, "\x00\x08\x07"},
		"JSON":     {`{"properties":{"orderId":{"type":"integer"},"next":{"$ref":"#"}},"required":["orderId"]}`, `{"orderId":7}`},
	} {
		at := registrytest.Start(t)
		at.Register("t-key", "AVRO", `"string"`)
		at.Register("t-value", language, c[0])
		options := registryOptions(at, "registry")
		r.expect("\x00\x00\x00\x00\x01\x027=\x00\x00\x00\x00\x02"+c[1], "", topicT("order_id int PRIMARY KEY", options+`, "key.format" 'registry'`)+"INSERT INTO t VALUES (7)")
		r.expect(rowstest.Fails, `requires the field "orderId"`, topicT("next jsonb", options)+"INSERT INTO t VALUES (NULL)")
		if language == "PROTOBUF" {
			options = registryOptions(at, "protobuf-confluent") + `, "registry.auto-register" 'true'`
			r.expect(rowstest.Fails, "add new columns last", topicT("n int, order_id int", options)+"INSERT INTO t VALUES (1, 7)")
		}
	}
}

func TestSchemas_GiveDebeziumItsColumnsAndKey(t *testing.T) {
	r, at := newRecordRig(t), registrytest.Start(t)
	table := topicT("", registryOptions(at, "debezium-avro-confluent"))
	r.expect(rowstest.Fails, "list the columns", table+"TABLE t")
	at.Register("t-key", "AVRO", `{"type":"record","name":"Key","fields":[{"name":"id","type":"int"}]}`)
	at.Register("t-value", "AVRO", `{"type":"record","name":"Envelope","fields":[{"name":"op","type":"string"},{"name":"after","type":["null",
		{"type":"record","name":"Value","fields":[{"name":"id","type":"int"},{"name":"day","type":{"type":"int","connect.name":"io.debezium.time.Date"}}]}]}]}`)
	const key, value = "\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x02"
	r.expect(`{"id":2,"day":"1970-01-03"}`, "", table+"SELECT id, day + 1 AS day FROM t",
		keyed(key+"\x02", value+"\x02c\x02\x02\x02"), keyed(key+"\x04", value+"\x02c\x02\x04\x02"), keyed(key+"\x02", value+"\x02d\x00"))
}
