//go:build !linux && !darwin

package memlimit

// Machine returns 0, because the size of the machine's memory is unknown on this system.
func Machine() int64 { return 0 }

func resourceLimits(func(int64, string)) {}
