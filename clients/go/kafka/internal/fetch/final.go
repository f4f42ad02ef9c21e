package fetch

import "errors"

// IsFinal reports whether an error of Poll will not go away by polling again: what a broker sends
// cannot be read, or it has lost what was read.
func IsFinal(err error) bool {
	var cut *TruncatedError
	return errors.Is(err, errDamaged) || errors.Is(err, errOld) || errors.Is(err, errLarge) || errors.As(err, &cut)
}
