package messageformat

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows/csv"
	"github.com/holdfast-io/holdfast/internal/rows/lines"
	"github.com/holdfast-io/holdfast/internal/settings"
)

// These maps list, by format, the properties of files that also apply to messages.
var (
	sinkFileProperties = map[string][]string{
		delimited: {"columns", "csv.header", "csv.field-delimiter", "csv.quote-character", "csv.null-literal", "decimal-separator"},
	}
	sourceFileProperties = map[string][]string{
		plainJSON: {"columns", "date-order"},
		delimited: slices.Concat(sinkFileProperties[delimited], []string{"date-order", "csv.disable-quote-character", "csv.escape-character", "csv.trim-spaces"}),
	}
)

func isFileProperty(name string) bool {
	return strings.HasPrefix(name, "csv.") || slices.Contains(sourceFileProperties[delimited], name)
}

// takeFileProperties sets up a format that messages share with files, and returns the other properties.
func (s *Settings) takeFileProperties(properties map[string]string, known map[string][]string) (rest map[string]string, _ error) {
	format := properties["format"]
	rest = maps.Clone(properties)
	maps.DeleteFunc(rest, func(name, _ string) bool { return slices.Contains(known[format], name) })
	switch {
	case format != delimited && len(rest) == len(properties):
		return rest, nil
	case strings.TrimSpace(properties["columns"]) == "":
		return nil, errors.New("the format csv and the property date-order need the property columns")
	case format == plainJSON:
		s.json = &lines.JSON{}
		return rest, settings.Pick(properties, s.json, &s.json.Read)
	}
	s.csv = &csv.Format{}
	if err := settings.Pick(properties, s.csv, &s.csv.Read); err != nil {
		return nil, err
	}
	if properties["csv.header"] != "" && s.csv.Header {
		return nil, errors.New("csv.header must be false for a topic, because each message is one record")
	}
	return rest, s.csv.Validate()
}
