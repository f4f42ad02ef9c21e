package relational

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
	misspelling "github.com/holdfast-io/holdfast/internal/spelling"
	"github.com/holdfast-io/holdfast/internal/sql/catalog"
	planv1 "github.com/holdfast-io/holdfast/proto/holdfast/plan/v1"
)

const (
	// A column is reported once patientRecords records have lacked it, or earlier if the input pauses or suggests a mistake.
	patientRecords = 1000
	// Names are collected from the first sampledRecords records, up to sampledNames of them.
	sampledRecords, sampledNames = 16, 256
	// mostPlanned limits the planner's notices, because a subtask has room for only a few notices.
	mostPlanned = 3
)

// inputNotices reports what a source finds wrong with its table's declaration.
type inputNotices struct {
	node   *node
	source *planv1.Source
	// `planned` has the planner's notices, until they are reported.
	planned []string
	// `missing` has the columns that no record has had. `names` has the paths of the fields of the first records.
	missing []int
	names   []string
	// `records` counts the records while a column is missing. atStep is that count at the last step.
	records, atStep int
}

func newInputNotices(n *node) *inputNotices {
	s := n.spec.GetSource()
	w := &inputNotices{node: n, source: s, planned: s.GetDeclaration().GetNotices()}
	if FromProgram(n.spec) || s.GetConnector().GetProperties()["unknown-fields"] == "ignore" {
		return w
	}
	relation := s.GetRelations()[0]
	for i, c := range relation.GetColumns() {
		if slices.Contains([]string{"", catalog.Key, catalog.Header}, c.Metadata) && !c.Inferred && !slices.Contains(relation.GetKey(), uint32(i)) {
			w.missing = append(w.missing, i)
		}
	}
	return w
}

func (w *inputNotices) report(kind, text string) {
	w.node.chain.host.NoticeInput(w.node.index, kind, text)
}

// see takes the value of a record. `has` reports whether the record has a column.
func (w *inputNotices) see(object []byte, has func(column int) bool) {
	w.records++
	w.missing = slices.DeleteFunc(w.missing, has)
	if len(w.missing) > 0 && w.records <= sampledRecords {
		w.collect("", object)
	}
}

func (w *inputNotices) collect(prefix string, object []byte) {
	const longestName = 100
	for s := rows.Fields(object); len(w.names) < sampledNames && s.Next(); {
		name := prefix + string(s.Name)
		if len(name) > longestName {
			continue
		}
		if !slices.Contains(w.names, name) {
			w.names = append(w.names, name)
		}
		if s.Value[0] == '{' {
			w.collect(name+".", s.Value)
		}
	}
}

// step reports the missing columns, unless more records should be seen first.
func (w *inputNotices) step(ended bool) {
	for i, text := range w.planned[:min(len(w.planned), mostPlanned)] {
		w.report(fmt.Sprint("text-column-", i+1), text)
	}
	w.planned = nil
	if len(w.missing) == 0 || w.records == 0 {
		return
	}
	relation, remedy := w.source.GetRelations()[0], ""
	var names []string
	for _, i := range w.missing {
		c := relation.GetColumns()[i]
		names = append(names, strconv.Quote(c.Name))
		if remedy == "" && c.Metadata == "" {
			remedy = w.remedyFor(strings.Join(catalog.PathOf(c), "."))
		}
	}
	if remedy == "" && !ended && w.records < patientRecords && w.records > w.atStep {
		w.atStep = w.records
		return
	}
	w.missing = nil
	w.report("absent-column", fmt.Sprintf("the first records of %q have nothing for the column %.200s, which is therefore null; %s", relation.GetName(),
		strings.Join(names, " or "), cmp.Or(remedy, `check the name, or set "unknown-fields" to 'ignore' if few records have it`)))
}

// remedyFor returns what the names of the records suggest for a missing field, or "".
func (w *inputNotices) remedyFor(field string) string {
	declared := map[string]bool{}
	for _, c := range declaredColumns(w.source) {
		declared[rows.Fold(strings.Join(catalog.PathOf(c), "."))] = true
	}
	unread := slices.DeleteFunc(slices.Clone(w.names), func(name string) bool { return declared[rows.Fold(name)] })
	has := func(a, b string) bool { return slices.Contains(unread, a) && slices.Contains(unread, b) }
	switch {
	case has("op", "after") || has("payload.op", "payload.after"):
		return "they look like Debezium's, so use a format such as debezium-json"
	case has("schema", "payload"):
		return "they have Kafka Connect's schema and payload, so use the format connect-json"
	}
	if near := misspelling.Nearest(field, unread); near != "" {
		return fmt.Sprintf("if you mean %q, correct the name or set the column's option field", near)
	}
	return ""
}
