package intake

// maxFields exceeds the number of fields in any message. An object with more members must be a map.
const maxFields = 64

// jsonScan finds the end of a JSON object or array, and estimates how much memory the elements take. jsonScan leaves checking the
// syntax to the decoder.
type jsonScan struct {
	// objectBytes is the memory that one object takes.
	objectBytes int64

	// The field `begun` is set at the first byte that is not white space, and the field `complete` is set at the last bracket.
	begun, complete   bool
	inString, escaped bool
	depth             int
	// `levels` is the stack of open objects and arrays.
	levels [maxDepth + 2]struct {
		array   bool
		members int
	}
	// afterObject is set while the last value was an object.
	afterObject bool
	// `expansion` is the memory that the elements take in addition to their content.
	expansion int64
}

// feed scans the next bytes and returns how many of those bytes belong to the message. It stops when the depth exceeds maxDepth.
func (s *jsonScan) feed(b []byte) int {
	for i, c := range b {
		switch {
		case s.escaped:
			s.escaped = false
		case s.inString:
			s.inString, s.escaped = c != '"', c == '\\'
		case c == ' ' || c == '\n' || c == '\r' || c == '\t':
		default:
			s.token(c)
			if s.complete || s.depth > maxDepth {
				return i + 1
			}
		}
	}
	return len(b)
}

func (s *jsonScan) token(c byte) {
	switch level := &s.levels[s.depth]; c {
	case '"':
		s.inString = true
	case '{', '[':
		s.depth++
		s.levels[s.depth].array, s.levels[s.depth].members = c == '[', 0
		if c == '{' {
			s.expansion += s.objectBytes
		}
	case '}', ']':
		s.depth = max(s.depth-1, 0)
		s.complete = s.depth == 0
	case ',':
		level.members++
		if level.array && !s.afterObject {
			s.expansion += textBytes
		} else if !level.array && level.members > maxFields {
			s.expansion += mapEntryBytes
		}
	}
	s.begun, s.afterObject = true, c == '}'
}
