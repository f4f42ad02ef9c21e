package holdfast

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/state"
)

// StateTTLConfig says how long the values of a state live: Flink's StateTtlConfig, on
// processing time. Elements of a list and entries of a map live each for itself. The
// time is that of the node that has the state.
type StateTTLConfig struct{ config state.TTL }

// UpdateType says what makes a value live on.
type UpdateType int

// The update types.
const (
	// OnCreateAndWrite is the default: creating and writing.
	OnCreateAndWrite UpdateType = iota
	// OnReadAndWrite: reading, too. A value that is read is flushed like one that is
	// written.
	OnReadAndWrite
)

// StateVisibility says whether a value is seen that is over and still there.
type StateVisibility int

// The visibilities.
const (
	// NeverReturnExpired is the default.
	NeverReturnExpired StateVisibility = iota
	// ReturnExpiredIfNotCleanedUp returns it as long as it is there.
	ReturnExpiredIfNotCleanedUp
)

// NewStateTTLConfig makes values live for ttl after they were created or written last.
// It is counted in milliseconds.
func NewStateTTLConfig(ttl time.Duration) StateTTLConfig {
	return StateTTLConfig{state.TTL{Set: true, Duration: ttl}}
}

// SetUpdateType returns the configuration with another update type.
func (c StateTTLConfig) SetUpdateType(t UpdateType) StateTTLConfig {
	c.config.RefreshOnRead = t == OnReadAndWrite
	return c
}

// SetStateVisibility returns the configuration with another visibility.
func (c StateTTLConfig) SetStateVisibility(v StateVisibility) StateTTLConfig {
	c.config.ReturnExpired = v == ReturnExpiredIfNotCleanedUp
	return c
}
