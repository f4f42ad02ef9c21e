package sqlsuite

import (
	_ "embed"
	"fmt"
	"regexp"
	"strings"
)

//go:embed flink.sql
var flinkSchema string

// flinkForms has each construct that Flink spells differently, with the form that Nexmark has for it. Flink 2 cannot look up rows
// in a file, so q13 asks a function with a hash table.
var flinkForms = [][2]string{
	{`to_char\(date_time, 'YYYY-MM-DD'\)`, `date_format(date_time, 'yyyy-MM-dd')`},
	{`to_char\(date_time, 'HH24:MI'\)`, `date_format(date_time, 'HH:mm')`},
	{`(hop|tumble)\((\w+), date_time, ([^)]*)\)`, `TABLE($1(TABLE $2, DESCRIPTOR(date_time), $3))`},
	{`window_start, window_end\nFROM session\(bid, (.*), bidder\).*`, `session_start($1), session_end($1) FROM bid GROUP BY bidder, session($1)`},
	{` JOIN lookup\(side_input\) s ON s.id = (.*)`, `, LATERAL TABLE(side_input($1)) AS s(label)`},
	{`\(regexp_match\((url, '[^']*')\)\)\[2\]`, `regexp_extract($1, 2)`},
	{`LATERAL \(SELECT reserve FROM auction .*`, `auction_versions FOR SYSTEM_TIME AS OF b.date_time AS a ON a.id = b.auction`},
	{`split_part\(url, '/', (\d)\)`, `split_index(url, '/', $1 - 1)`},
}

// InFlink returns the statements that run the query in Flink SQL. `source` has options of the topic, and `sink` is what follows the
// columns in the declaration of the result.
func (q Query) InFlink(source, sink string) string {
	text := q.Text
	for _, form := range flinkForms {
		text = regexp.MustCompile(form[0]).ReplaceAllString(text, form[1])
	}
	columns := strings.NewReplacer("text", "string", "timestamp", "timestamp(3)").Replace(q.Columns())
	return strings.Replace(flinkSchema, "$OPTIONS", source, 1) + fmt.Sprintf("CREATE TABLE results (%s) %s; INSERT INTO results %s", columns, sink, text)
}
