package textfile

import "regexp"

// LooksNumeric reports whether text has only digits and separators, after any sign.
var LooksNumeric = regexp.MustCompile(`^[-+]?\d[\d.,]*$`).MatchString

// MeansNull reports whether text is what R, a spreadsheet, a database or a person writes for a missing value. MeansNull applies
// only to text that is not a valid value of its column's type.
var MeansNull = regexp.MustCompile(`^\s*((?i:na|#?n/a|null)|\\N)?\s*$`).Match
