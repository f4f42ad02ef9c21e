package rows

var errCode = Reject("the column was inferred as a number from a sample, but this value looks like a code, such as 007, +49 or 12e4; " +
	"declare the files with CREATE FOREIGN TABLE, and give the column the type text, or numeric to read such values as numbers")

// MarkInferred notes that the type of a column comes from a sample. Every format with columns has this method.
func (s *FileSettings) MarkInferred(column string) {
	for i := range s.Columns {
		if s.Columns[i].Name == column {
			s.Columns[i].Type.Inferred = true
		}
	}
}

// looksLikeCode reports whether a number has a plus sign, a leading zero, or, among integers, the form of 12e4. In a sample, it would
// make its column text.
func looksLikeCode(text []byte, kind Kind) bool {
	if at(text, 0) == '-' {
		text = text[1:]
	}
	digits := skipDigits(text, 0)
	return at(text, 0) == '+' || digits > 1 && text[0] == '0' || kind != Decimal && at(text, digits)|0x20 == 'e' && isDigit(at(text, digits+1))
}
