package fetch

import "errors"

// IsFinal reports whether an error from Poll is permanent. An error is permanent if a broker's data cannot be decoded, or if the
// broker has lost records that were already read.
func IsFinal(err error) bool {
	var cut *TruncatedError
	return errors.Is(err, errDamaged) || errors.Is(err, errOld) || errors.Is(err, errLarge) || errors.As(err, &cut)
}
