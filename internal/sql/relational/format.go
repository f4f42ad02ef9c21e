package relational

// These numbers are part of the stored format: with another value, a job would not find the rows or the errors in its state. They never
// change. A different choice needs a field in the plan, as Top.layout is (rule Q11).
const (
	hashBytes = 16
	// maxKeyBytes is the length at which a key is cut off, and gets its hash instead of its end.
	maxKeyBytes = 128
	// maxInlineBytes is the length up to which a field has its row, and not the row's hash. Rows compress, and hashes do not.
	maxInlineBytes = 64
	// The last byte of a field is the length of the row in it, or says that it ends with the row's hash, that it lacks its end so far
	// (rule Q45), or that its entry is a chunk (rule Q121).
	hashMark, partialMark, chunkMark = 65, 66, 67
	// maxSortBytes is the length at which a sort key is cut off in a field. The nodes keep only short fields in order.
	maxSortBytes = 512
	// pieceBytes is the size above which a row is stored in pieces, because the nodes limit the size of a field.
	pieceBytes = 60 << 10
	// bucketBits is the logarithm of the microseconds that share a key, which are about 18 minutes.
	bucketBits = 30
	// rangeKeys is the number of consecutive integers whose rows share a pack.
	rangeKeys = 32
	// maxSetCalls is the most calls of an aggregate that can share one state.
	maxSetCalls = 63
	// maxErrorBytes limits the text of an error, which may quote a value.
	maxErrorBytes = 300
	// maxLabelBytes limits the part of the query that an error shows.
	maxLabelBytes = 100
)
