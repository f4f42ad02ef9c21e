package state

import (
	"fmt"
	"time"

	holdfastv1 "github.com/holdfast-io/holdfast/proto/holdfast/v1"
)

// TTL says how long the values of a state live. Unless Set is true, values never expire.
type TTL struct {
	Set      bool
	Duration time.Duration
	// RefreshOnRead makes a read restart the time to live. ReturnExpired lets reads return expired values until they are cleaned
	// up.
	RefreshOnRead, ReturnExpired bool
}

func (c TTL) check() error {
	if c.Set && c.Duration < time.Millisecond {
		return fmt.Errorf("a TTL must be at least a millisecond, got %v", c.Duration)
	}
	return nil
}

func (c TTL) proto() *holdfastv1.StateTtl {
	if !c.Set {
		return nil
	}
	t := &holdfastv1.StateTtl{
		TtlMs: uint64(c.Duration.Milliseconds()), UpdateType: holdfastv1.TtlUpdateType_TTL_UPDATE_TYPE_ON_CREATE_AND_WRITE, Visibility: holdfastv1.TtlVisibility_TTL_VISIBILITY_NEVER_RETURN_EXPIRED,
	}
	if c.RefreshOnRead {
		t.UpdateType = holdfastv1.TtlUpdateType_TTL_UPDATE_TYPE_ON_READ_AND_WRITE
	}
	if c.ReturnExpired {
		t.Visibility = holdfastv1.TtlVisibility_TTL_VISIBILITY_RETURN_EXPIRED_IF_NOT_CLEANED_UP
	}
	return t
}
