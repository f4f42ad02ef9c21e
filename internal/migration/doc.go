// Package migration converts what earlier releases stored into today's form. DESIGN.md has the rules.
package migration
