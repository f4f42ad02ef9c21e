// Package access decides who a caller is and what the caller may do. DESIGN.md has the reasons.
package access
