// Package aggregate provides the built-in aggregate functions: sum, minimum, maximum, count and average. Windows, reducing and
// aggregating state, and the simple mode share these functions.
package aggregate
