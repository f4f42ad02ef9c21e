package console

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"io"
	"mime"
	"net/http"
	"strings"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// exportEntries is how many entries of an export are in memory at a time.
const exportEntries = 5000

// exporter writes entries in one format. The flags `first` and `last` say whether the exporter must write the beginning and the end
// of the file.
type exporter struct {
	contentType string
	write       func(w io.Writer, entries []entry, first, last bool) error
}

var exporters = map[string]exporter{"csv": {"text/csv; charset=utf-8", writeCSV}, "json": {"application/json", writeJSON}}

// exportState sends a whole state as a file.
func exportState(r *reader, _ *page) error {
	format := r.query("format")
	x, ok := exporters[format]
	if !ok {
		return refusal(http.StatusBadRequest, "A state is exported as csv or json.")
	}
	if r.r.Header.Get("Accept") == eventStream { // this request is the live update of a page that explained why the export failed
		return refusal(http.StatusNotAcceptable, "The export did not start. Reload this page to try again.")
	}
	begun := false
	_, err := r.at(r.from(), func(o origin) error {
		err := r.scan(o, "", exportEntries, func(raw []*holdfastv1.StateEntry, next string) bool {
			if !begun {
				r.w.Header().Set("Content-Type", x.contentType)
				r.w.Header().Set("Content-Disposition", mime.FormatMediaType("attachment", map[string]string{"filename": r.name() + "-" + r.declared.name() + "." + format}))
			}
			entries := make([]entry, len(raw))
			for i, e := range raw {
				entries[i] = r.decode(e)
			}
			_ = http.NewResponseController(r.w).SetWriteDeadline(time.Now().Add(writeWait)) // fails only if the server does not support deadlines
			first := !begun
			begun = true
			return x.write(r.w, entries, first, next == "") == nil
		})
		if err != nil && begun {
			r.cfg.Logger.Warn("an export of state has ended early", "job", r.name(), "state", r.declared.id(), "err", err)
			panic(http.ErrAbortHandler) // so that the browser does not mistake a partial file for a complete one
		}
		return err
	})
	if err != nil {
		return err
	}
	return errAnswered
}

func writeCSV(w io.Writer, entries []entry, first, _ bool) error {
	var rows [][]string
	if first {
		rows = append(rows, []string{"key", "value", "subtask", "updated"})
	}
	for _, e := range entries {
		subtask := ""
		if e.Subtask != nil {
			subtask = fmt.Sprint(*e.Subtask)
		}
		rows = append(rows, []string{csvText(e.Key), csvText(e.Value), subtask, e.Updated})
	}
	return csv.NewWriter(w).WriteAll(rows)
}

// csvText puts an apostrophe before a text that a spreadsheet would take for a formula.
func csvText(v any) string {
	s := valueText(v)
	if _, isNumber := v.(json.Number); !isNumber && strings.IndexAny(strings.TrimLeft(s, " "), "=+-@\t\r\n") == 0 {
		return "'" + s
	}
	return s
}

// writeJSON writes an array with an entry on each line.
func writeJSON(w io.Writer, entries []entry, first, last bool) error {
	var b []byte
	if first {
		b = append(b, '[')
	}
	for i, e := range entries {
		line, err := json.Marshal(e)
		if err != nil {
			return err
		}
		if i > 0 || !first {
			b = append(b, ',')
		}
		b = append(append(b, '\n'), line...)
	}
	if last {
		b = append(b, "\n]\n"...)
	}
	_, err := w.Write(b)
	return err
}
