package debezium

import (
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
)

// A loss describes how Debezium's connector for PostgreSQL alters the values of a type. Only the schema of a message reveals that.
type loss struct{ kind, text string }

const useStructured = "to keep them, set the connector's time.precision.mode to structured and the source's debezium.text-forms to true"

var (
	intervalLoss = loss{"lossy-interval", "the table has an interval, whose months and days Debezium turns into microseconds; " + useStructured}
	timetzLoss   = loss{"lossy-timetz", "the table has a timetz, whose offsets Debezium replaces by UTC; " + useStructured}
	varbitLoss   = loss{"lossy-varbit", "the table has a varbit without a length, whose leading zeros Debezium drops; to keep them, store the bits as text"}
	numericLoss  = loss{"lossy-numeric", "the table has a numeric without a scale, for which Debezium drops trailing zeros and sends no NaN or infinity; " +
		"to keep the zeros, set the connector's decimal.handling.mode to string"}
)

// Logical is [Settings.Logical] for the schemas of the envelopes that u receives. It remembers the types that lose data.
func (u *Unwrapper) Logical(kind, name string, parameters map[string]string) rows.Normalizer {
	var l loss
	switch strings.TrimPrefix(name, "io.debezium.") {
	case "time.MicroDuration", "time.NanoDuration":
		l = intervalLoss
	case "time.ZonedTime":
		l = timetzLoss
	case "data.VariableScaleDecimal":
		l = numericLoss
	case "data.Bits":
		if parameters["length"] == "2147483647" {
			l = varbitLoss
		}
	}
	if l.kind != "" && !slices.Contains(u.losses, l) {
		u.losses = append(u.losses, l)
	}
	return u.settings.Logical(kind, name, parameters)
}

// noticeLosses calls Lossy for each lossy type in a newly seen schema. It does so only for PostgreSQL's connector, because other
// connectors use the same types without a loss.
func (u *Unwrapper) noticeLosses(source rows.Value) {
	if u.Lossy != nil && isOf(source, "postgresql") {
		for _, l := range u.losses {
			u.Lossy(l.kind, l.text)
		}
	}
	u.losses = nil
}

// isOf reports whether `source`, an envelope's source field, names the given connector.
func isOf(source rows.Value, connector string) bool {
	name, _ := rows.Field(source, "connector") // an envelope need not have this field
	return string(name.Unquoted()) == connector
}
