package postgres

import "fmt"

// The numbers by which a B-tree operator class names its operators.
const (
	Equal   = 3
	Greater = 5
)

// OperatorOf returns an SQL expression for the name of the operator that compares values as ORDER BY and indexes do. `typ` is an
// expression for the OID of their type. A plain = or > is looked up in the search path. If the type's extension is not in that path,
// the server converts the values to another type, such as citext to text. Types with an OID below 16384 are built in.
func OperatorOf(typ string, strategy int) string {
	plain := map[int]string{Equal: "=", Greater: ">"}[strategy]
	return fmt.Sprintf(`coalesce((WITH RECURSIVE bases (base) AS (
			SELECT %s WHERE %[1]s >= 16384 UNION ALL SELECT typbasetype FROM bases JOIN pg_type d ON d.oid = base WHERE typtype = 'd')
		SELECT format('OPERATOR(%%s.%%s)', oprnamespace::regnamespace, oprname)
		FROM bases JOIN pg_opclass ON opcintype = base AND opcdefault AND opcmethod = (SELECT oid FROM pg_am WHERE amname = 'btree')
		JOIN pg_amop ON amopfamily = opcfamily AND amoplefttype = base AND amoprighttype = base AND amopstrategy = %d
		JOIN pg_operator o ON o.oid = amopopr WHERE oprnamespace <> 'pg_catalog'::regnamespace), 'OPERATOR(pg_catalog.%s)')`, typ, strategy, plain)
}
