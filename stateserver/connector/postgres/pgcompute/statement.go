// Package pgcompute has PostgreSQL compute the delegated calls of a plan, and reads the definitions on which they depend. It keeps
// nothing in a session, so it works through a pooler. internal/sql/DESIGN.md has the rules.
package pgcompute

import (
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	"github.com/holdfast-io/holdfast/internal/sql/value"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
	"github.com/holdfast-io/holdfast/stateserver/connector/postgres/internal/pgquery"
)

// Statement returns the query of a call. Its parameters are the number of rows, and then an array of texts for each argument.
func Statement(call *planv1.DelegatedCall) string {
	return statement(call, func(number int) string { return fmt.Sprint("$", number) })
}

func statement(call *planv1.DelegatedCall, parameter func(number int) string) string {
	lists, names, typed := []string{"pg_catalog.generate_series(1, " + parameter(1) + "::integer)"}, []string{"n"}, []string{"place"}
	var members []string
	for i, t := range call.Parameters {
		name := catalog.Parameter(i)
		lists = append(lists, fmt.Sprintf("pg_catalog.unnest(%s::varchar[])", parameter(i+2)))
		members = append(members, fmt.Sprintf("pg_catalog.unnest(batch.%s::varchar[])", name))
		names = append(names, name)
		cast := name + "::" + value.TypeName(t)
		if t.Collation != nil {
			cast += catalog.Collate(t.Collation)
		}
		typed = append(typed, cast+" AS "+name)
	}
	batch := rowsFrom(lists, "batch", names)
	selection := "SELECT " + call.Sql + " FROM (SELECT " + strings.Join(typed, ", ")
	if call.Aggregates {
		return "SELECT (" + selection + rowsFrom(members, "members", names[1:]) + ") typed)" + batch + " ORDER BY batch.place"
	}
	return selection + batch + ") typed ORDER BY typed.place"
}

func rowsFrom(lists []string, alias string, names []string) string {
	return fmt.Sprintf(" FROM ROWS FROM (%s) WITH ORDINALITY %s (%s, place)", strings.Join(lists, ", "), alias, strings.Join(names, ", "))
}

// parametersOf returns the binary parameters of a [Statement] for at least one row.
func parametersOf(rows [][][]byte) [][]byte {
	all := [][]byte{pgquery.AppendInts(nil, len(rows))}
	for i := range rows[0] {
		array := pgquery.BeginArray(nil, pgtype.VarcharOID, len(rows))
		for _, row := range rows {
			length := len(row[i])
			if row[i] == nil {
				length = -1
			}
			array = append(pgquery.AppendInts(array, length), row[i]...)
		}
		all = append(all, array)
	}
	return all
}
