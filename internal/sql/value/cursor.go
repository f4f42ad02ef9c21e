package value

import (
	"strconv"
	"strings"
)

// cursor reads a text from left to right.
type cursor struct{ rest string }

func isDigit(c byte) bool  { return c-'0' < 10 }
func isLetter(c byte) bool { return (c|0x20)-'a' < 26 }
func isSpace(c byte) bool  { return c == ' ' || c-'\t' < 5 }

// peek returns the next byte, or 0 at the end.
func (c *cursor) peek() byte {
	if c.rest == "" {
		return 0
	}
	return c.rest[0]
}

// skip passes the next byte if that is b.
func (c *cursor) skip(b byte) bool {
	if c.rest == "" || c.rest[0] != b {
		return false
	}
	c.rest = c.rest[1:]
	return true
}

func (c *cursor) take(belongs func(byte) bool) string {
	text := c.rest
	i := 0
	for i < len(text) && belongs(text[i]) {
		i++
	}
	c.rest = text[i:]
	return text[:i]
}

// word passes spaces and a word, in any case, if they come next.
func (c *cursor) word(word string) bool {
	ahead := *c
	ahead.take(isSpace)
	if !strings.EqualFold(ahead.take(isLetter), word) {
		return false
	}
	*c = ahead
	return true
}

// sign passes an optional sign, and returns 1 or -1.
func (c *cursor) sign() int64 {
	if c.skip('-') {
		return -1
	}
	c.skip('+')
	return 1
}

// twoDigits reads a number of one or two digits.
func (c *cursor) twoDigits() (int64, bool) {
	digits := c.take(isDigit)
	return digitsValue(digits), len(digits) == 1 || len(digits) == 2
}

// fraction reads a point and digits, if they come next.
func (c *cursor) fraction() float64 {
	start := c.rest
	if len(start) < 2 || !isDigit(start[1]) || !c.skip('.') {
		return 0
	}
	fraction, _ := strconv.ParseFloat(start[:1+len(c.take(isDigit))], 64)
	return fraction
}

// digitsValue returns the value of at most 18 digits.
func digitsValue(digits string) (n int64) {
	for i := range len(digits) {
		n = n*10 + int64(digits[i]-'0')
	}
	return n
}

// trim removes the spaces of ASCII from both ends.
func trim(text string) string {
	for text != "" && isSpace(text[0]) {
		text = text[1:]
	}
	for text != "" && isSpace(text[len(text)-1]) {
		text = text[:len(text)-1]
	}
	return text
}

func abs(n int64) int64 { return max(n, -n) }
