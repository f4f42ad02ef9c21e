package rows

import "runtime/debug"

// DecodingBytes returns how much memory the decoding of one message may take: half of this process's heap limit.
func DecodingBytes() int64 { return debug.SetMemoryLimit(-1) / 2 }
