package filesource

import (
	"errors"
	"fmt"
	"strings"

	"github.com/holdfast-io/holdfast/internal/rows"
	"github.com/holdfast-io/holdfast/internal/spelling"
)

// timeColumns checks the property event-time against the declared columns, and returns the property as rows spell it. Declared
// columns may be spelled differently than in the file.
func (s *fileSource) timeColumns(declaration string) (string, error) {
	if s.EventTime == "" || declaration == "" {
		return s.EventTime, nil
	}
	columns, err := rows.ParseColumns(declaration)
	if err != nil {
		return "", err
	}
	names := s.timeNames(columns)
	for i, name := range names {
		found := columns.Find(name)
		if found >= 0 {
			names[i] = columns[found].Name
			continue
		}
		advice := spelling.Suggest(name, columns.Names())
		if advice == "" {
			advice = "; add the column to the type of the rows"
		}
		return "", fmt.Errorf("event-time names the column %q, but the source reads only %.300q%s", name, strings.Join(columns.Names(), ", "), advice)
	}
	if len(names) > 1 && s.times.Zone == nil {
		return "", errors.New("the columns of event-time give a local time; set the time-zone of the format, for example to UTC")
	}
	return strings.Join(names, ","), rows.CheckTimeColumns(names)
}

// spelledAsFields returns the property event-time with the spelling of the fields of the program's type. The type need not have
// those columns.
func (s *fileSource) spelledAsFields(rowType string) string {
	fields, _ := rows.ParseColumns(rowType) // a type without fields changes no spelling
	property := s.EventTime
	names := s.timeNames(fields)
	for i, name := range names {
		if found := fields.Find(name); found >= 0 {
			names[i] = fields[found].Name
			property = strings.Join(names, ",")
		}
	}
	return property
}

func (s *fileSource) timeNames(columns rows.Columns) []string {
	return rows.TimeColumns(s.EventTime, func(name string) bool { return columns.Find(name) >= 0 })
}
