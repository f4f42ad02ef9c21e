package job

import (
	"fmt"
	"strconv"
	"strings"
)

// Result is what the job emits for a record: how many of its key there are with it,
// and where it is in the input.
type Result struct {
	Key       string
	Count     int64
	Partition int32
	Offset    int64
}

// Append writes a result as "key,count,partition,offset".
func (r Result) Append(b []byte) []byte {
	return fmt.Appendf(b, "%s,%d,%d,%d", r.Key, r.Count, r.Partition, r.Offset)
}

// ParseResult reads what Append wrote.
func ParseResult(text string) (r Result, err error) {
	w := strings.Split(text, ",")
	if len(w) != 4 {
		return r, fmt.Errorf("%q is no result", text)
	}
	r.Key = w[0]
	partition, err1 := strconv.ParseInt(w[2], 10, 32)
	var err2, err3 error
	r.Count, err2 = strconv.ParseInt(w[1], 10, 64)
	r.Offset, err3 = strconv.ParseInt(w[3], 10, 64)
	if err1 != nil || err2 != nil || err3 != nil {
		return r, fmt.Errorf("%q is no result", text)
	}
	r.Partition = int32(partition)
	return r, nil
}
