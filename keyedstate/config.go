package keyedstate

import "slices"

// Defaults and limits of a SpaceConfig. The limits keep a corrupt snapshot or command from allocating unreasonable amounts of
// memory.
const (
	DefaultMaxKeyBytes   = 4 << 10   // bytes
	DefaultMaxValueBytes = 128 << 10 // bytes
	MaxNumGroups         = 1 << 15   // Flink's largest maximum parallelism

	MaxKeyBytes    = 64 << 10 // the most that a configuration may allow
	MaxValueBytes  = 16 << 20
	maxStates      = 1 << 12
	maxDirectories = 1 << 20 // states x key groups of one space
)

// StateConfig describes one named state of a space.
type StateConfig struct {
	ID   uint32
	Kind Kind
	// Type is the type of the value, of a list's elements, or of a map's values.
	Type Type
	// TTLMs is how long an entry lives after its last update, in ms. 0 means forever.
	TTLMs int64
	// If ReturnExpired is set, Get returns expired entries that have not been removed yet (ReturnExpiredIfNotCleanedUp).
	ReturnExpired bool
	// MaxBytes bounds the keys and values of this state within this subtask, in bytes; 0 means no limit. It does not count frozen
	// versions.
	MaxBytes int64
}

// SpaceConfig describes the keyed state of one subtask.
type SpaceConfig struct {
	// Start and End are the key groups [Start, End) of the subtask.
	Start, End uint32
	// NumGroups is the job's number of key groups (max parallelism).
	NumGroups uint32
	// If CoPartitioned is set, the caller names the key group (the Kafka partition) in every Section, Get and Scan. Otherwise the
	// caller passes ByHash, and KeyGroup decides.
	CoPartitioned bool
	// MaxKeyBytes and MaxValueBytes limit the size of one key and one value. 0 selects the default.
	MaxKeyBytes, MaxValueBytes uint32
	// States lists the states in any order. Their ids must be unique.
	States []StateConfig
}

// Normalize returns a copy with defaults filled in and states sorted by id. Errors: ErrMalformed for an invalid configuration.
func (c SpaceConfig) Normalize() (SpaceConfig, error) {
	if c.MaxKeyBytes == 0 {
		c.MaxKeyBytes = DefaultMaxKeyBytes
	}
	if c.MaxValueBytes == 0 {
		c.MaxValueBytes = DefaultMaxValueBytes
	}
	c.States = slices.Clone(c.States)
	slices.SortFunc(c.States, func(a, b StateConfig) int {
		if a.ID < b.ID {
			return -1
		}
		if a.ID > b.ID {
			return 1
		}
		return 0
	})
	return c, c.Check()
}

// Check validates a normalized configuration. Errors: ErrMalformed.
func (c *SpaceConfig) Check() error {
	switch {
	case c.NumGroups == 0 || c.NumGroups > MaxNumGroups:
		return wrapf(ErrMalformed, "the number of key groups is %d, but must be 1 to %d", c.NumGroups, MaxNumGroups)
	case c.Start > c.End || c.End > c.NumGroups:
		return wrapf(ErrMalformed, "the key groups [%d, %d) are not a valid range of %d groups", c.Start, c.End, c.NumGroups)
	case c.MaxKeyBytes > MaxKeyBytes:
		return wrapf(ErrMalformed, "key limit %d bytes, at most %d", c.MaxKeyBytes, MaxKeyBytes)
	case c.MaxValueBytes > MaxValueBytes:
		return wrapf(ErrMalformed, "value limit %d bytes, at most %d", c.MaxValueBytes, MaxValueBytes)
	case len(c.States) > maxStates || len(c.States)*int(c.End-c.Start) > maxDirectories:
		return wrapf(ErrMalformed, "%d states with %d key groups each need too many tables", len(c.States), c.End-c.Start)
	}
	for i, s := range c.States {
		if i > 0 && c.States[i-1].ID == s.ID {
			return wrapf(ErrMalformed, "state %d declared twice", s.ID)
		}
		if s.Type > TypeFloat64 {
			return wrapf(ErrMalformed, "state %d has unknown type %d", s.ID, s.Type)
		}
		if s.Kind > KindMap {
			return wrapf(ErrMalformed, "state %d has unknown kind %d", s.ID, s.Kind)
		}
		if s.TTLMs < 0 || s.TTLMs > MaxTTLMs {
			return wrapf(ErrMalformed, "state %d has a TTL of %d ms, at most %d", s.ID, s.TTLMs, int64(MaxTTLMs))
		}
		if s.MaxBytes < 0 {
			return wrapf(ErrMalformed, "state %d has the invalid size limit %d", s.ID, s.MaxBytes)
		}
	}
	return nil
}

// StateIndex returns the position in States of the state with the given id. Errors: ErrUnknownState.
func (c *SpaceConfig) StateIndex(id uint32) (int, error) {
	for i := range c.States {
		if c.States[i].ID == id {
			return i, nil
		}
	}
	return 0, wrapf(ErrUnknownState, "%d", id)
}
