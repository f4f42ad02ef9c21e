package slot

import simplev1 "github.com/holdfast-io/holdfast/proto/holdfast/simple/v1"

// Cells returns n rows of a column that a node has sent. Rows that are null or absent are nil.
func Cells(c *simplev1.Column, n int) [][]byte {
	cells, data := make([][]byte, n), c.GetData()
	if data == nil {
		data = []byte{}
	}
	for i, size := range c.GetLengths() {
		if i < n && size >= 0 && int(size) <= len(data) {
			cells[i], data = data[:size:size], data[size:]
		}
	}
	return cells
}
