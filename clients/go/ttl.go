package holdfast

import (
	"time"

	"github.com/holdfast-io/holdfast/internal/engine/state"
)

// StateTTLConfig sets the time to live of a state's values, like Flink's StateTtlConfig. Expiry is based on the clock of the node
// that holds the state. Each element of a list and each entry of a map expires individually.
type StateTTLConfig struct{ config state.TTL }

// UpdateType says which accesses restart a value's time to live.
type UpdateType int

// The update types.
const (
	// OnCreateAndWrite restarts the time whenever the value is written. It is the default.
	OnCreateAndWrite UpdateType = iota
	// OnReadAndWrite also restarts the time when the value is read. Each read then costs as much as a write.
	OnReadAndWrite
)

// StateVisibility says whether a read returns a value that has expired but has not been removed yet.
type StateVisibility int

// The visibilities.
const (
	// NeverReturnExpired treats an expired value as absent. It is the default.
	NeverReturnExpired StateVisibility = iota
	// ReturnExpiredIfNotCleanedUp returns an expired value until it has been removed.
	ReturnExpiredIfNotCleanedUp
)

// NewStateTTLConfig returns a configuration in which values expire ttl after they were last written. The resolution is one
// millisecond.
func NewStateTTLConfig(ttl time.Duration) StateTTLConfig {
	return StateTTLConfig{state.TTL{Set: true, Duration: ttl}}
}

// SetUpdateType returns a copy of the configuration with the given update type.
func (c StateTTLConfig) SetUpdateType(t UpdateType) StateTTLConfig {
	c.config.RefreshOnRead = t == OnReadAndWrite
	return c
}

// SetStateVisibility returns a copy of the configuration with the given visibility.
func (c StateTTLConfig) SetStateVisibility(v StateVisibility) StateTTLConfig {
	c.config.ReturnExpired = v == ReturnExpiredIfNotCleanedUp
	return c
}
