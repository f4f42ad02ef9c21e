package flinkunits

import (
	"errors"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// ParseBool reads true or false, in any case.
func ParseBool(text string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(text)) {
	case "true":
		return true, nil
	case "false":
		return false, nil
	}
	return false, fmt.Errorf("%.100q is neither true nor false", text)
}

// ParseUint reads a non-negative whole number that fits the given number of bits.
func ParseUint(text string, bits int) (uint64, error) {
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, bits)
	if errors.Is(err, strconv.ErrRange) {
		return 0, fmt.Errorf("%.100s is above the largest value, %d", text, uint64(math.MaxUint64)>>(64-bits))
	}
	if err != nil {
		return 0, fmt.Errorf("%.100q is not a non-negative whole number", text)
	}
	return n, nil
}

// ParseInt reads a whole number that fits the given number of bits. The number may be negative.
func ParseInt(text string, bits int) (int64, error) {
	n, err := strconv.ParseInt(strings.TrimSpace(text), 10, bits)
	if errors.Is(err, strconv.ErrRange) {
		return 0, fmt.Errorf("%.100s does not fit into %d bits", text, bits)
	}
	if err != nil {
		return 0, fmt.Errorf("%.100q is not a whole number", text)
	}
	return n, nil
}
