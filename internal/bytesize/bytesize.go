// Package bytesize formats sizes for display. Package flinkunits has the exact form that settings use.
package bytesize

import "fmt"

// Format formats a byte count in the largest binary unit that does not exceed the count, such as "512 B" or "1.5 GiB".
func Format(bytes uint64) string {
	const step = 1024
	if bytes < step {
		return fmt.Sprintf("%d B", bytes)
	}
	units := []string{"KiB", "MiB", "GiB", "TiB"}
	number := float64(bytes) / step
	for number >= step && len(units) > 1 {
		number /= step
		units = units[1:]
	}
	return fmt.Sprintf("%.1f %s", number, units[0])
}
